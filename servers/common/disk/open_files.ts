/** A bounded set of open files. To open one more, it closes the one that was used least recently. */
export class OpenFiles<Key, File extends { close(): void }> {
  readonly #maxFiles: number;
  /** The least recently used first. */
  readonly #files = new Map<Key, File>();
  #lastKey: Key | undefined;

  constructor(maxFiles: number) {
    this.#maxFiles = maxFiles;
  }

  /** Returns a file if it is open. It stays so at least until the next {@linkcode OpenFiles.add}. */
  get(key: Key): File | undefined {
    const file = this.#files.get(key);
    // Most calls ask for the same file as the one before.
    if (file !== undefined && key !== this.#lastKey) {
      this.#files.delete(key);
      this.#files.set(key, file);
      this.#lastKey = key;
    }
    return file;
  }

  /** Takes over a file whose key is not in the set, and returns it. */
  add(key: Key, file: File): File {
    if (this.#files.size >= this.#maxFiles) this.close(this.#files.keys().next().value!);
    this.#files.set(key, file);
    this.#lastKey = key;
    return file;
  }

  /** Closes a file if it is open. */
  close(key: Key): void {
    const file = this.#files.get(key);
    this.#files.delete(key);
    file?.close();
  }

  /** Closes all files, or those whose keys pass a test. */
  closeAll(test: (key: Key) => boolean = () => true): void {
    for (const key of this.#files.keys()) if (test(key)) this.close(key);
  }
}
