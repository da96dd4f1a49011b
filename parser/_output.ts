/** Standard output and standard error of the command lines. */

type Target = { writeSync(bytes: Uint8Array): number };

const WRITE_AT_UNITS = 65_536;
const encoder = new TextEncoder();

/** Writes all of a text; one call of `writeSync()` may take only a part. */
export function writeAll(target: Target, text: string): void {
  const bytes = encoder.encode(text);
  for (let at = 0; at < bytes.length;) at += target.writeSync(bytes.subarray(at));
}

/** Collects small writes, so that a tree of a million lines is not a million system calls. */
export class Output {
  #text = "";
  readonly #target: Target;

  constructor(target: Target) {
    this.#target = target;
  }

  write(text: string): void {
    this.#text += text;
    if (this.#text.length >= WRITE_AT_UNITS) this.flush();
  }

  flush(): void {
    const text = this.#text;
    this.#text = "";
    writeAll(this.#target, text);
  }
}
