/** Runs the syntax tree of a script. */
import { anySignal } from "../../../_internal/any_signal.ts";
import { abortable } from "../../../_internal/sync/abortable.ts";
import { immediate } from "../../../_internal/time.ts";
import { Collector, Input, Output, Pipe } from "../_io.ts";
import { matchesGlob } from "../_patterns.ts";
import type { Process } from "../_process.ts";
import { decode } from "../_text.ts";
import { BrokenPipe, EXIT_CODE, Failure, Unsupported } from "../errors.ts";
import { isBuiltin } from "../names.ts";
import { type BuiltinHost, BUILTINS, Jump } from "./builtins.ts";
import { testConditional } from "./conditions.ts";
import { Expander } from "./expansion.ts";
import { parseScript } from "./parser.ts";
import { type Descriptors, openRedirect } from "./redirection.ts";
import type { Scope } from "./scope.ts";
import {
  type Command,
  isRetry,
  purposeOfLoop,
  type Redirect,
  type SimpleCommand,
} from "./syntax.ts";
import { Incomplete } from "./word_reader.ts";

const MAX_CALL_DEPTH = 200;
const MAX_JOBS = 100;
/** A loop that never waits lets the rest of the process run after so many commands. */
const COMMANDS_PER_TURN = 200;
/** The commands whose failure ends the shell under `set -e`. The others only pass a status on. */
const CHECKED = ["simple", "pipeline", "subshell", "conditional", "arithmetic"];

type Kind<Name> = Command & { kind: Name };

/** What a shell shares with its subshells. */
interface Family {
  commands: number;
  /** The jobs that run, by their process IDs. The reason of an abort is the exit code. */
  readonly runningJobs: Map<number, AbortController>;
  lastProcessId: number;
  /** The line of the latest command. */
  line: number;
}

export class Shell implements BuiltinHost {
  readonly scope: Scope;
  readonly traps = new Map<string, string>();
  #process: Process;
  readonly #expander: Expander;
  /** The exit codes of its own jobs, by their process IDs. */
  readonly #jobs = new Map<number, Promise<number>>();
  /** Ends the background jobs, and with a reason of its own all that runs. */
  readonly #stop = new AbortController();
  readonly #stopped: ReturnType<typeof anySignal>;
  #descriptors: Descriptors;
  #family: Family = { commands: 0, runningJobs: new Map(), lastProcessId: 1, line: 1 };
  /** How many enclosing commands test the status, which suspends `set -e`. */
  #conditions = 0;
  #calls = 0;
  #loops = 0;
  #isInTrap = false;
  #substitutionStatus = 0;

  constructor(process: Process, scope: Scope) {
    this.#stopped = anySignal([process.signal, this.#stop.signal]);
    this.#process = { ...process, signal: this.#stopped.signal };
    this.scope = scope;
    this.#descriptors = new Map([process.stdin, process.stdout, process.stderr].entries());
    this.#expander = new Expander(scope, (command) => this.#capture(command));
  }

  /** The line of the command that ran last. */
  get line(): number {
    return this.#family.line;
  }

  /** Runs a command as the whole life of this shell, and returns the exit code. */
  main(command: Command): Promise<number> {
    return this.live(() => this.#run(command));
  }

  /** Calls a function as the whole life of this shell, and returns the exit code. */
  async live(run: () => Promise<number>): Promise<number> {
    using _listeners = this.#stopped;
    try {
      const status = this.scope.status = await this.#untilExit(run);
      return await this.#untilExit(() => this.#trap("EXIT").then(() => status));
    } finally {
      this.#stop.abort();
      if (this.#process.activity === undefined) await Promise.all(this.#jobs.values());
    }
  }

  /** Runs what a person has typed. Returns `false` if the command needs more lines. */
  async runTyped(text: string): Promise<boolean> {
    try {
      await this.#run(parseScript(text, false));
    } catch (error) {
      if (error instanceof Incomplete) return false;
      const isRefused = error instanceof Unsupported;
      const failure = isRefused ? new Failure(error.message, EXIT_CODE.notFound) : error;
      this.scope.status = await this.#report(failure);
    }
    return true;
  }

  async evaluate(text: string): Promise<number> {
    using _call = this.#descend();
    return await this.#run(parseScript(text));
  }

  async source(text: string, path: string, args: readonly string[]): Promise<number> {
    using _source = this.scope.preserve(["BASH_SOURCE"]);
    this.scope.set("BASH_SOURCE", path);
    return await this.#call(parseScript(text), args.length > 0 ? args : undefined);
  }

  async invoke([name, ...args]: readonly string[]): Promise<number> {
    if (name === undefined) return 0;
    const process = this.#surroundings();
    // Debian's `sh` has an `echo` that always replaces escapes.
    if (name === "echo" && this.scope.options.has("xpg_echo")) args.unshift("-e");
    if (!isBuiltin(name)) {
      const status = await process.spawn([name, ...args], process);
      // These two are part of a real shell, which so ends with them.
      if (status === EXIT_CODE.brokenPipe && /^(?:echo|printf)$/.test(name)) throw new BrokenPipe();
      return status;
    }
    try {
      return await BUILTINS[name]({ ...process, name, args }, this) ?? 0;
    } catch (error) {
      return await this.#report(error, `${name}: `);
    }
  }

  get runningJobs(): ReadonlyMap<number, AbortController> {
    return this.#family.runningJobs;
  }

  async waitForJobs(ids: readonly number[], isOneEnough = false): Promise<number> {
    using _resting = this.#process.activity?.rest();
    const { signal } = this.#process;
    const chosen = ids.length > 0 ? ids : [...this.#jobs.keys()];
    const ends = chosen.map(async (id) => ({
      id,
      status: await this.#jobs.get(id) ?? EXIT_CODE.notFound,
    }));
    const awaited = isOneEnough && ends.length > 0 ? [Promise.race(ends)] : ends;
    const ended = await abortable(Promise.all(awaited), signal);
    signal.throwIfAborted();

    for (const { id } of ended) this.#jobs.delete(id);
    return ids.length > 0 || isOneEnough ? ended.at(-1)?.status ?? EXIT_CODE.notFound : 0;
  }

  async #untilExit(run: () => Promise<number>): Promise<number> {
    try {
      return await run();
    } catch (error) {
      if (error instanceof Jump) {
        return error.kind === "exit" || error.kind === "return" ? error.value : 0;
      }
      return error instanceof BrokenPipe ? EXIT_CODE.brokenPipe : await this.#report(error);
    }
  }

  /** Prints a failure and returns its exit code. Throws anything else. */
  async #report(error: unknown, prefix = ""): Promise<number> {
    if (!(error instanceof Failure)) throw error;
    const place = `${this.scope.name}: line ${this.line}`;
    await this.#surroundings().stderr.write(`${place}: ${prefix}${error.message}\n`);
    return error.exitCode;
  }

  #surroundings(): Process {
    const input = this.#descriptors.get(0);
    const outputOf = (descriptor: number) => {
      const stream = this.#descriptors.get(descriptor);
      return stream instanceof Output ? stream : new Output(() => {});
    };
    return {
      ...this.#process,
      env: this.scope.environment(),
      files: this.scope.files,
      stdin: input instanceof Input ? input.until(this.#process.signal) : Input.of(""),
      stdout: outputOf(1),
      stderr: outputOf(2),
    };
  }

  #fork(changes: Descriptors = new Map(), signal = this.#process.signal): Shell {
    const shell = new Shell({ ...this.#process, signal }, this.scope.fork());
    shell.#descriptors = new Map([...this.#descriptors, ...changes]);
    shell.#family = this.#family;
    shell.#conditions = this.#conditions;
    shell.#calls = this.#calls;
    return shell;
  }

  #descend(): Disposable {
    if (this.#calls >= MAX_CALL_DEPTH) throw new Unsupported("recursion that is so deep");
    this.#calls++;
    return { [Symbol.dispose]: () => this.#calls-- };
  }

  async #trap(event: string): Promise<void> {
    const action = this.traps.get(event);
    if (action === undefined || this.#isInTrap) return;
    this.#isInTrap = true;
    try {
      await this.evaluate(action);
    } finally {
      this.#isInTrap = false;
    }
  }

  async #run(command: Command): Promise<number> {
    // Awaiting also keeps the stack flat.
    await (++this.#family.commands % COMMANDS_PER_TURN === 0 &&
      new Promise<void>((resolve) => immediate(resolve)));
    this.#process.signal.throwIfAborted();
    if (this.#family.commands > (this.#process.maxCommands ?? Infinity)) {
      throw new Unsupported("a script that does not end");
    }

    const status = this.scope.status = await this.#dispatch(command);
    if (status !== 0 && CHECKED.includes(command.kind)) await this.#fail(status);
    return this.scope.status = status;
  }

  async #fail(status: number): Promise<void> {
    if (this.#conditions > 0) return;
    await this.#trap("ERR");
    if (this.scope.options.has("errexit")) throw new Jump("exit", status);
  }

  async #test(command: Command): Promise<number> {
    this.#conditions++;
    try {
      return await this.#run(command);
    } finally {
      this.#conditions--;
    }
  }

  async #dispatch(command: Command): Promise<number> {
    switch (command.kind) {
      case "simple":
        return await this.#simple(command);
      case "list": {
        let status = 0;
        for (const next of command.commands) status = await this.#run(next);
        return status;
      }
      case "pipeline":
        return await this.#pipeline(command.commands);
      case "chain":
        return await this.#chain(command);
      case "not":
        return Number(await this.#test(command.body) === 0);
      case "subshell":
        return await this.#fork().main(command.body);
      case "background":
        return await this.#startJob(command.body);
      case "redirected":
        return await this.#redirected(command);
      case "if":
        for (const { condition, body } of command.branches) {
          if (await this.#test(condition) === 0) return await this.#run(body);
        }
        return await this.#run(command.otherwise);
      case "while":
        return await this.#loop(command.body, this.#whileTurns(command));
      case "for":
        return await this.#loop(command.body, this.#forTurns(command));
      case "case":
        return await this.#case(command);
      case "function":
        this.scope.functions.set(command.name, command.body);
        return 0;
      case "conditional":
        return Number(!await testConditional(command.words, this.#expander, this.scope));
      case "arithmetic":
        return Number(await this.#expander.number(command.expression) === 0n);
    }
  }

  async #chain({ first, rest }: Kind<"chain">): Promise<number> {
    let status = await this.#test(first);
    for (const [at, { operator, command }] of rest.entries()) {
      if ((status === 0) !== (operator === "&&")) continue;
      status = await (at === rest.length - 1 ? this.#run(command) : this.#test(command));
    }
    return status;
  }

  async #pipeline(commands: readonly Command[]): Promise<number> {
    const pipes = commands.slice(1).map(() => new Pipe());
    const failure = new AbortController();
    using stopped = anySignal([this.#process.signal, failure.signal]);
    const statuses = await Promise.all(commands.map(async (command, at) => {
      const [before, after] = [pipes[at - 1], pipes[at]];
      const ends: Descriptors = new Map();
      if (before) ends.set(0, before.input);
      if (after) ends.set(1, after.output);
      try {
        return await this.#fork(ends, stopped.signal).main(command);
      } catch (error) {
        // The next command must not take a cut input for a whole one.
        failure.abort(error);
        return 1;
      } finally {
        before?.close();
        after?.close();
      }
    }));
    stopped.signal.throwIfAborted();

    this.scope.setArray("PIPESTATUS", statuses.map(String));
    const failed = this.scope.options.has("pipefail") && statuses.findLast((code) => code !== 0);
    return failed || statuses.at(-1)!;
  }

  async #startJob(command: Command): Promise<number> {
    if (this.runningJobs.size >= MAX_JOBS) throw new Unsupported("running so many jobs");
    const id = ++this.#family.lastProcessId;
    const job = this.#runJob(command, id);
    this.#jobs.set(id, job);
    this.scope.set("!", String(id));
    if (this.#process.isDryRun) await job;
    return 0;
  }

  async #runJob(command: Command, id: number): Promise<number> {
    const { activity, signal } = this.#process;
    const killer = new AbortController();
    using _working = activity?.work();
    using stopped = anySignal([activity?.signal ?? signal, killer.signal]);
    const shell = this.#fork(new Map([[0, Input.of("")]]), stopped.signal);
    shell.#process = { ...shell.#process, isInBackground: true };

    this.#family.runningJobs.set(id, killer);
    try {
      return await shell.main(command);
    } catch (error) {
      if (killer.signal.aborted) return killer.signal.reason;
      activity?.fail(error);
      this.#stop.abort(error);
      return EXIT_CODE.killed;
    } finally {
      this.#family.runningJobs.delete(id);
    }
  }

  #enterLoop(loop: Process["loop"]): Disposable {
    const outer = this.#process;
    this.#process = { ...outer, loop };
    return { [Symbol.dispose]: () => this.#process = outer };
  }

  async *#whileTurns(command: Kind<"while">): AsyncGenerator<void> {
    const { condition, step } = command;
    const { isDryRun, activity } = this.#process;
    const loop = isDryRun || activity ? purposeOfLoop(command) : undefined;
    using _loop = loop && this.#enterLoop(loop);

    while (await this.#test(condition) === 0) {
      yield;
      if (loop !== undefined && isDryRun) return;
      if (step) await this.#test(step);
    }
  }

  async *#forTurns({ name, words, body }: Kind<"for">): AsyncGenerator<void> {
    using _loop = this.#process.isDryRun && isRetry(body) ? this.#enterLoop("waiting") : undefined;
    for (const value of words ? await this.#expander.fields(words) : this.scope.positional) {
      this.scope.set(name, value);
      yield;
    }
  }

  async #loop(body: Command, turns: AsyncIterable<void>): Promise<number> {
    this.#loops++;
    using _loop = { [Symbol.dispose]: () => this.#loops-- };
    let status = 0;
    for await (const _ of turns) {
      try {
        status = await this.#run(body);
      } catch (error) {
        if (!(error instanceof Jump) || error.kind === "exit" || error.kind === "return") {
          throw error;
        }
        if (error.value > 1 && this.#loops > 1) throw new Jump(error.kind, error.value - 1);
        status = 0;
        if (error.kind === "break") break;
      }
    }
    return status;
  }

  async #case({ subject, items }: Kind<"case">): Promise<number> {
    const text = await this.#expander.text(subject);
    for (const { patterns, body } of items) {
      for (const pattern of patterns) {
        if (matchesGlob(await this.#expander.pattern(pattern), text)) return await this.#run(body);
      }
    }
    return 0;
  }

  async #capture(command: Command): Promise<string> {
    const printed = new Collector();
    const shell = this.#fork(new Map([[1, new Output((bytes) => printed.add(bytes))]]));
    if (!this.scope.options.has("inherit_errexit")) shell.scope.options.delete("errexit");

    // `$(< file)` is short for `$(cat file)`.
    const [only, another] = command.kind === "list" ? command.commands : [];
    const isFile = only?.kind === "simple" && !another && only.words.length === 0 &&
      only.redirects[0]?.operator === "<";
    const cat = [[{ kind: "text", text: "cat", isQuoted: true } as const]];
    this.#substitutionStatus = await shell.main(isFile ? { ...only, words: cat } : command);
    return decode(printed.bytes());
  }

  /** Applies redirections, and notes in `replaced` what they replace. Returns whether all could be made. */
  async #redirect(redirects: readonly Redirect[], replaced: Descriptors): Promise<boolean> {
    for (const redirect of redirects) {
      const { source, target } = redirect;
      const text = await (source ? this.#capture(source) : this.#expander.text(target));
      const changes = await openRedirect(
        source ? { ...redirect, operator: "<<" } : redirect,
        text,
        this.#descriptors,
        this.#surroundings(),
      ).catch((error) => this.#report(error));
      if (typeof changes === "number") return false;
      for (const [descriptor, stream] of changes) {
        if (!replaced.has(descriptor)) replaced.set(descriptor, this.#descriptors.get(descriptor));
        this.#descriptors.set(descriptor, stream);
      }
    }
    return true;
  }

  #restoring(replaced: Descriptors): Disposable {
    const restore = () => this.#descriptors = new Map([...this.#descriptors, ...replaced]);
    return { [Symbol.dispose]: restore };
  }

  async #redirected({ body, redirects }: Kind<"redirected">): Promise<number> {
    const replaced: Descriptors = new Map();
    using _descriptors = this.#restoring(replaced);
    if (await this.#redirect(redirects, replaced)) return await this.#run(body);
    await this.#fail(1);
    return 1;
  }

  async #simple(command: SimpleCommand): Promise<number> {
    const { scope } = this;
    // A trap tells of the command that has caused it.
    const line = this.#family.line = this.#isInTrap ? this.line : command.line;
    this.#substitutionStatus = 0;
    scope.set("LINENO", String(line));
    const argv = await this.#expander.fields(command.words);
    const declarations: (() => void)[] = [];
    for (const declaration of command.declarations) {
      declarations.push(await this.#expander.assignment(declaration));
    }
    if (scope.options.has("xtrace") && argv.length > 0) {
      await this.#surroundings().stderr.write(`+ ${argv.join(" ")}\n`);
    }

    const replaced: Descriptors = new Map();
    using _descriptors = this.#restoring(replaced);
    if (!await this.#redirect(command.redirects, replaced)) return 1;
    if (argv.length === 1 && argv[0] === "exec") replaced.clear();

    // Assignments before a command last as long as that runs.
    const temporary = argv.length > 0 ? command.assignments.map(({ name }) => name) : [];
    using _variables = scope.preserve(temporary);
    for (const assignment of command.assignments) (await this.#expander.assignment(assignment))();
    for (const name of temporary) scope.change(name, { isExported: true });
    if (argv.length === 0) return this.#substitutionStatus;

    this.#family.line = line;
    const body = scope.functions.get(argv[0]!);
    using _locals = body && scope.enter();
    const status = await (body ? this.#call(body, argv.slice(1)) : this.invoke(argv));
    for (const assign of declarations) assign();
    this.#family.line = line;
    return status;
  }

  async #call(body: Command, args: readonly string[] | undefined): Promise<number> {
    using _call = this.#descend();
    const { positional } = this.scope;
    this.scope.positional = args ?? positional;
    try {
      return await this.#run(body);
    } catch (error) {
      if (error instanceof Jump && error.kind === "return") return error.value;
      throw error;
    } finally {
      if (args) this.scope.positional = positional;
    }
  }
}
