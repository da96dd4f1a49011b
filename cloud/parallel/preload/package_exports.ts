/** Finds the stubs that a file has left in the packages. Their other state is their own. */
import { types } from "node:util";
import { isMock, type ProjectCode } from "./project_code.ts";
import {
  type Change,
  isObject,
  type Key,
  Properties,
  type Property,
  type Rules,
} from "./properties.ts";
import { readFileSync } from "./real_files.ts";

const { toString } = Function.prototype;

const PACKAGE = /.*[\\/]node_modules[\\/](?<name>(?:@[^\\/]+[\\/])?[^\\/]+)/;
/** A plug-in replaces a package's methods too. Only the name of its package tells it from a mock. */
const LIBRARY_NAME = /mock|sinon|stub|spy|spies|double|fake(?!r)/;

/** Enough for `exports.default.clients.mail.constructor.prototype`. */
const MAX_DEPTH = 6;
/** The getters that TypeScript, Babel and esbuild write for an export. Others may have effects. */
const EXPORT_GETTER =
  /^(?:\(\) ?=> ?[\w$.]+|(?:function|get)[\w ]*\(\) ?\{\s*return [\w$.]+;?\s*\})$/;
/** Every function has a name and a length. */
const PLAIN_FUNCTION_KEYS = 2;

/** Most objects are such functions, and nobody puts a stub on one. */
function isPlainFunction(value: object): boolean {
  return typeof value === "function" && Reflect.ownKeys(value).length <= PLAIN_FUNCTION_KEYS;
}

function isSinonMock(value: unknown): boolean {
  return typeof value === "function" && Object.hasOwn(value, "isSinonProxy");
}

/** Recognizes the mocks of other libraries than Vitest, which nothing restores after a file. */
export class MockLibraries {
  /** The text of their modules, by path. */
  readonly #texts = new Map<string, string>();
  readonly #nocks = new Set<{ activeMocks(): string[] }>();

  /** Is told of each module of a package that has loaded. */
  note(path: string, exports: unknown): void {
    const name = PACKAGE.exec(path)?.groups?.["name"] ?? "";
    if (name === "nock") {
      const { default: api = exports } = Object(exports);
      if (typeof api?.activeMocks === "function") this.#nocks.add(api);
    }

    if (LIBRARY_NAME.test(name) && /\.[cm]?js$/.test(path) && !this.#texts.has(path)) {
      this.#texts.set(path, readFileSync(path, "utf8"));
    }
  }

  /** Tells whether a value that has taken the place of another may be a mock. */
  mayHaveMade(value: unknown, former: unknown): boolean {
    if (typeof value !== "function" || value === former) return false;
    // The mocks of `node:test` are proxies.
    if (types.isProxy(value)) return typeof former === "function";

    const text = toString.call(value);
    if (!text.endsWith("{ [native code] }")) {
      return [...this.#texts.values()].some((code) => code.includes(text));
    }

    // A bound function hides its origin. Packages bind their own methods, and fill empty members.
    if (former === undefined || former === null) return false;
    return typeof former !== "function" || value.name !== `bound ${former.name}`;
  }

  /** nock patches HTTP as it loads, so its interceptors would even answer a file that never imports it. */
  hasInterceptor(): boolean {
    return [...this.#nocks].some((nock) => nock.activeMocks().length > 0);
  }
}

export class PackageExports {
  readonly #rules: Rules;
  readonly #properties: Properties;

  /** @param isShared Tells whether an object is one of Node.js or Vitest. */
  constructor(isShared: (object: object) => boolean) {
    this.#rules = {
      maxDepth: MAX_DEPTH,
      stopsAt: (value) => isShared(value) || isPlainFunction(value),
      calls: (getter) => EXPORT_GETTER.test(toString.call(getter)),
    };
    this.#properties = new Properties(this.#rules);
  }

  /** Notes a package's exports, before the project gets them. */
  watch(exports: unknown): void {
    if (isObject(exports)) this.#properties.watch([["", exports]]);
  }

  /** Tells whether a mock is in a package, or a function of the project in place of one of a package. */
  hasStub(code: ProjectCode, libraries: MockLibraries): boolean {
    const changes = this.#properties.changes();
    if (changes.some((change) => isStub(change, code, libraries))) return true;

    // A new member may hold one, as in `client.mail = { send: vi.fn() }`.
    const added = new Properties({
      ...this.#rules,
      stopsAt: (value, key) => this.#properties.has(value) || this.#rules.stopsAt(value, key),
    });
    const values = changes.map(({ after }) => after?.value).filter(isObject);
    added.watch(
      values.filter((value) => !this.#rules.stopsAt(value, "")).map((value) => ["", value]),
    );
    return added.objects().some((object) => isMock(object) || isSinonMock(object));
  }
}

function findInherited(object: object, key: Key): Property | undefined {
  let holder = Reflect.getPrototypeOf(object);
  while (holder !== null && !Object.hasOwn(holder, key)) holder = Reflect.getPrototypeOf(holder);
  return holder === null ? undefined : Reflect.getOwnPropertyDescriptor(holder, key);
}

function isStub(change: Change, code: ProjectCode, libraries: MockLibraries): boolean {
  const { object, key, before, after } = change;
  const replacement = after?.value ?? after?.get;
  if (isMock(replacement)) return true;

  const former = before ?? findInherited(object, key);
  if (former === undefined) return false;
  return code.defines(replacement) || libraries.mayHaveMade(replacement, former.value);
}
