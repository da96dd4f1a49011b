/** Finds the line of the user's code that has called into the package. */

const ROOT = new URL("../../", import.meta.url);
/** On JSR each module is a package, and all of them are in the folder of the scope. */
const PACKAGE = (ROOT.protocol === "file:" ? ROOT : new URL("../", ROOT)).href
  .replace(/^file:\/\//, "");
const OWN = /\/(?:concurrency|sync)\/[^/]*$/;
const TEST = /(?:_test\.|\/_test_)[^/]*$/;
const RUNTIME = /^(?:node|ext):/;
const FRAME = /^\s*at (?:async )?(?:(.*?) \()?(.+):(\d+):\d+\)?$/;
const WATCHER = /\/_leak_sources\.\w+$/;
/** The runtime's methods that only pass a listener on. */
const ADDS_LISTENER = /(?:^|\.)(?:on|once|(?:add|prepend)\w*Listener)$/;
const UNDICI = "node:internal/deps/undici";
const FRAMES = 30;

interface Frame {
  name: string | undefined;
  file: string;
  line: string;
}

/** A stack that is formatted only if it is reported, which costs far more than capturing it. */
export class CallSite {
  readonly #error: Error;
  #frames: Frame[] | undefined;

  constructor() {
    const { stackTraceLimit } = Error;
    Error.stackTraceLimit = FRAMES;
    this.#error = new Error();
    Error.stackTraceLimit = stackTraceLimit;
  }

  get #all(): Frame[] {
    return this.#frames ??= String(this.#error.stack).split("\n").flatMap((text) => {
      const [, name, file, line] = FRAME.exec(text) ?? [];
      return file ? [{ name, file: file.replace(/^file:\/\//, ""), line: line! }] : [];
    });
  }

  get #user(): Frame | undefined {
    const outside = this.#all.filter(({ file }) => !RUNTIME.test(file) && !isOwn(file));
    return outside.find(({ file }) => !isLibrary(file)) ?? outside[0];
  }

  /** The first two frames are the constructor and the function that tracks. */
  get #caller(): Frame | undefined {
    return this.#all.slice(2).find(({ file, name = "" }) =>
      !WATCHER.test(file) && !(RUNTIME.test(file) && ADDS_LISTENER.test(name))
    );
  }

  /** Whether the runtime or the toolkit made the call for its own purposes. */
  get isInternal(): boolean {
    const caller = this.#caller;
    return caller === undefined || RUNTIME.test(caller.file) || isOwn(caller.file);
  }

  /** Whether a package made the call, and not the program. */
  get isInLibrary(): boolean {
    return isLibrary(this.#caller?.file ?? "");
  }

  /** Whether the call comes from the `fetch()` of Node.js, or from this package with no program above it. */
  get isInBackground(): boolean {
    const file = this.#user?.file ?? PACKAGE;
    const isOurs = file.startsWith(PACKAGE) && !file.includes("/node_modules/", PACKAGE.length - 1);
    return isOurs && !TEST.test(file) || this.#all.some(({ file }) => file.startsWith(UNDICI));
  }

  /** The function there, if it has a name. */
  get functionName(): string | undefined {
    return /(?:^|\.)([\w$#]+)$/.exec(this.#user?.name ?? "")?.[1];
  }

  /** The file and the line. */
  toString(): string {
    const frame = this.#user;
    return frame ? `${frame.file}:${frame.line}` : "an unknown line";
  }
}

function isLibrary(file: string): boolean {
  return !TEST.test(file) &&
    (file.startsWith(PACKAGE) || /\/node_modules\/|\/npm\/|\/\/jsr\.io\//.test(file));
}

function isOwn(file: string): boolean {
  return file.startsWith(PACKAGE) && OWN.test(file) && !TEST.test(file);
}

/** Numbers the primitives of a test by kind, in the order of their first use: `Mutex 2`. */
export class ResourceNames {
  readonly #names = new WeakMap<object, string>();
  readonly #counts = new Map<string, number>();

  of(resource: object): string {
    if (resource.constructor === Object) return Object.keys(resource).join(", ");
    if (!this.#names.has(resource)) {
      const kind = resource.constructor.name;
      this.#counts.set(kind, (this.#counts.get(kind) ?? 0) + 1);
      this.#names.set(resource, `${kind} ${this.#counts.get(kind)}`);
    }
    return this.#names.get(resource)!;
  }
}
