/** The state that all modules of a process share, as it was before a test file. */
import type { Channel } from "node:diagnostics_channel";
import type { EventEmitter } from "node:events";
import { syncBuiltinESMExports } from "node:module";
import { isEmitter, watchBuiltIns, watchChannels, watchSetters } from "./built_ins.ts";
import { compareVariables, setVariable, type Variables } from "./package_variables.ts";
import type { ProjectCode } from "./project_code.ts";
import { type Change, hasSameValue, isObject, type Properties, undo } from "./properties.ts";
import {
  checkPackageListener,
  type Listener,
  listenersBeyond,
  readListeners,
  restoreListeners,
} from "./shared_listeners.ts";

const { performance, process } = globalThis;
const { cwd, env, umask } = process;

/** The first load of a package. */
export interface Load {
  /** Whether a set-up file has asked for it, so that every file would load it. */
  readonly isForEveryFile: boolean;
  /** Tells whether the code that has loaded may contain a word. */
  mayMention(word: string): boolean;
}

function isFunction(property: PropertyDescriptor | undefined): boolean {
  return typeof property?.value === "function";
}

/** A spy that is restored may leave other flags, or an own copy of an inherited method. */
function isTraceOfSpy({ object, key, before, after }: Change): boolean {
  if (before !== undefined) {
    return hasSameValue(before, after) || (isObject(before.value) && before.value === after?.value);
  }
  return isFunction(after) && after!.value === Object.getPrototypeOf(object)?.[key];
}

function isPlainSetting({ before, after }: Change): boolean {
  return [before, after].every((side) =>
    side === undefined || "value" in side && !isObject(side.value)
  );
}

function countMarks(): number {
  return performance.getEntriesByType("mark").length +
    performance.getEntriesByType("measure").length;
}

export class ProcessState {
  readonly #doubt: (reason: string) => void;
  readonly #builtIns: Properties;
  readonly #emitters: readonly EventEmitter[];
  /** Code looks their functions up for each call, so no package keeps a replacement. */
  readonly #outputs: readonly object[] = [console, process, process.stdout, process.stderr];
  /** The channels that have got a subscriber during this file. */
  readonly #channels = new Set<Channel>();
  #variables: Variables = {};
  #folder = "";
  #umask = 0;
  #listeners: Listener[] = [];
  #markCount = 0;
  /** The setters that this file has called. */
  #setters: string[] = [];

  /**
   * @param foreign The globals that are not built in.
   * @param doubt Is told why the process cannot be restored.
   */
  constructor(foreign: ReadonlySet<unknown>, doubt: (reason: string) => void) {
    this.#doubt = doubt;
    watchSetters((name) => this.#setters.push(name));
    watchChannels((channel) => this.#channels.add(channel));
    this.#builtIns = watchBuiltIns(foreign);
    this.#emitters = this.#builtIns.objects().filter(isEmitter);
  }

  isBuiltIn(object: object): boolean {
    return this.#builtIns.has(object);
  }

  /** Notes the state, before any of a file's code runs. */
  begin(): void {
    for (const change of this.#builtIns.changes()) this.#builtIns.accept(change);
    this.#variables = { ...env };
    this.#folder = cwd();
    this.#umask = umask();
    this.#listeners = readListeners(this.#emitters);
    this.#markCount = countMarks();
    this.#setters = [];
  }

  /**
   * Call this before a package first loads, and its result afterwards. The package will not load again, so
   * its polyfills, patches and subscriptions stay.
   */
  beforePackage(): (load: Load) => void {
    const earlier = this.#builtIns.changes();
    const listeners = readListeners(this.#emitters);
    const [channels, markCount, setterCount] = [
      [...this.#channels],
      countMarks(),
      this.#setters.length,
    ];

    return (load) => {
      this.#checkCopies(earlier, load);
      this.#acceptChanges(earlier);

      for (const added of listenersBeyond(readListeners(this.#emitters), listeners)) {
        const reason = load.isForEveryFile ? undefined : checkPackageListener(added);
        if (reason !== undefined) this.#doubt(reason);
        this.#listeners.push(added);
      }

      for (const channel of this.#channels) {
        if (!channels.includes(channel)) this.#channels.delete(channel);
      }
      this.#markCount += countMarks() - markCount;
      if (load.isForEveryFile) this.#setters.length = setterCount;
    };
  }

  /** Restores what the project has changed, where that is known to be enough. */
  restore(code: ProjectCode): void {
    for (const change of this.#builtIns.changes()) {
      const canUndo = this.#canUndo(change, code);
      // Vitest needs the built-ins to end the worker, too.
      if (!undo(change) || !canUndo) this.#doubt(`a file changed ${change.name}`);
    }
    syncBuiltinESMExports();

    for (const { name, before } of compareVariables(this.#variables, { ...env })) {
      setVariable(env, name, before);
    }
    // graceful-fs caches the folder, and replaces `chdir()` to hear of a change.
    if (cwd() !== this.#folder) process.chdir(this.#folder);
    umask(this.#umask);
    performance.clearResourceTimings();

    const reason = restoreListeners(this.#listeners, readListeners(this.#emitters), code) ??
      this.#findHiddenChange();
    if (reason !== undefined) this.#doubt(reason);
  }

  /** A package may keep a copy of a function that the file has replaced, such as a fake clock. */
  #checkCopies(earlier: readonly Change[], load: Load): void {
    for (const change of earlier) {
      const { object, key, name, before } = change;
      if (!isFunction(before) || isTraceOfSpy(change) || this.#outputs.includes(object)) continue;
      if (load.mayMention(String(key))) {
        this.#doubt(`a package was loaded while ${name} was replaced`);
      }
    }
  }

  #acceptChanges(earlier: readonly Change[]): void {
    for (const change of this.#builtIns.changes()) {
      const { object, key, name, after } = change;
      const ofFile = earlier.find((other) => other.object === object && other.key === key);
      if (ofFile === undefined) this.#builtIns.accept(change);
      else if (!hasSameValue(ofFile.after, after) && isFunction(after)) {
        this.#doubt(`both a file and a package changed ${name}`);
      }
    }
  }

  /** A package that has made a change would believe that it is still there. */
  #canUndo(change: Change, code: ProjectCode): boolean {
    const { object, key, before, after } = change;
    if (isTraceOfSpy(change)) return true;
    // Vitest 4 puts the real function back after a file, and its own only before the first.
    if (object === process && key === "exit") return true;
    // In Vitest 2, Istanbul's provider sets this even after a file that covers nothing.
    if (object === globalThis && key === "__VITEST_COVERAGE__") return true;
    if (object !== globalThis && !this.#outputs.includes(object)) return isPlainSetting(change);

    if (isFunction(after) && code.defines(after!.value)) return true;
    const word = typeof key === "symbol" ? key.description! : key;
    if (before === undefined && !(key in Object.getPrototypeOf(object))) return code.includes(word);
    return !isFunction(after);
  }

  #findHiddenChange(): string | undefined {
    const channel = [...this.#channels].find(({ hasSubscribers }) => hasSubscribers);
    this.#channels.clear();

    if (channel !== undefined) return `a file subscribed to the channel ${String(channel.name)}`;
    if (countMarks() !== this.#markCount) return "a file left a performance mark";
    return this.#setters.length > 0 ? `a file called ${this.#setters[0]}()` : undefined;
  }
}
