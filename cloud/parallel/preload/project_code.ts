// Tests replace this too.
const { toString } = Function.prototype;

/** Tells whether a value is a `vi.fn()` or a spy. */
export function isMock(value: unknown): boolean {
  return typeof value === "function" && Object.hasOwn(value, "_isMockFunction");
}

/**
 * The text of the modules that run again for each file. It shows afterwards whether the project or a package
 * has left something behind, which costs a test nothing while it runs.
 */
export class ProjectCode {
  readonly #texts: readonly string[];

  constructor(texts: readonly string[]) {
    this.#texts = texts;
  }

  includes(text: string): boolean {
    return this.#texts.some((code) => code.includes(text));
  }

  matches(pattern: RegExp): boolean {
    return this.#texts.some((code) => pattern.test(code));
  }

  /** Tells whether a value is a mock, or a function that is written in the project. */
  defines(value: unknown): boolean {
    return typeof value === "function" && (isMock(value) || this.includes(toString.call(value)));
  }
}
