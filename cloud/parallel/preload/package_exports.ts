/** Finds the stubs that a file has left in the packages. Their other state is their own. */
import { isMock, type ProjectCode } from "./project_code.ts";
import { type Change, isObject, Properties, type Rules } from "./properties.ts";

const { toString } = Function.prototype;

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
  hasStub(code: ProjectCode): boolean {
    const changes = this.#properties.changes();
    if (changes.some((change) => isStub(change, code))) return true;

    // A new member may hold one, as in `client.mail = { send: vi.fn() }`.
    const added = new Properties({
      ...this.#rules,
      stopsAt: (value, key) => this.#properties.has(value) || this.#rules.stopsAt(value, key),
    });
    const values = changes.map(({ after }) => after?.value).filter(isObject);
    added.watch(
      values.filter((value) => !this.#rules.stopsAt(value, "")).map((value) => ["", value]),
    );
    return added.objects().some(isMock);
  }
}

function isStub({ object, key, before, after }: Change, code: ProjectCode): boolean {
  const replacement = after?.value ?? after?.get;
  if (isMock(replacement)) return true;

  const isReplaced = before !== undefined || key in Object(Object.getPrototypeOf(object));
  return isReplaced && code.defines(replacement);
}
