/** The two ends of a copy, each of which may be a file or an object. */
import { typeByExtension } from "@std/media-types";
import { createHash } from "node:crypto";
import { posix } from "node:path";
import type { Files } from "../_files.ts";
import type { Input, Output } from "../_io.ts";
import { Failure } from "../errors.ts";

/** Deeper folders are taken for a circle of links. */
const MAX_DEPTH = 64;

/** Header fields, by names in lower case. */
export type Fields = Readonly<Record<string, string>>;

/** The bytes of a file or an object, with the header fields that describe them. */
export interface Content {
  readonly headers: Fields;
  readonly body: Iterable<Uint8Array> | AsyncIterable<Uint8Array>;
}

/** A path in the container, or a key in a bucket. Nothing need exist there. */
export interface Place {
  /** The last segment of its path. */
  readonly name: string;
  /** Takes it for a folder, and returns a place below it. */
  child(path: string): Place;
  isSameAs(other: Place): boolean;
  isFile(): boolean | Promise<boolean>;
  isFolder(): boolean | Promise<boolean>;
  /** Yields the relative paths of all files below it. */
  walk(): Iterable<string> | AsyncIterable<string>;
  /** Returns the MD5 of a file, or the ETag of an object. */
  digest(): Promise<string>;
  read(): Content | Promise<Content>;
  write(content: Content): Promise<void>;
  remove(): void | Promise<void>;
}

/** Returns the content type that a file's name suggests, if any. */
export function typeField(path: string): Fields {
  const type = typeByExtension(posix.extname(path));
  return type === undefined ? {} : { "content-type": type };
}

export async function contentOf(input: Input, headers: Fields = {}): Promise<Content> {
  const bytes = await input.readAll();
  return { headers: { ...headers, "content-length": String(bytes.length) }, body: [bytes] };
}

export async function writeContent({ body }: Content, output: Output): Promise<void> {
  for await (const bytes of body) await output.write(bytes);
}

/** A file or a folder of the container. */
export class LocalPlace implements Place {
  readonly #files: Files;

  constructor(files: Files, readonly path: string) {
    this.#files = files;
  }

  get name(): string {
    return posix.basename(this.#files.absolute(this.path));
  }

  child(path: string): LocalPlace {
    // The path may come from a key, which any client can choose.
    if (path.split("/").includes("..")) throw new Failure(`${path} leads out of ${this.path}`);
    return new LocalPlace(this.#files, posix.join(this.path, path));
  }

  isSameAs(other: Place): boolean {
    return other instanceof LocalPlace &&
      this.#files.absolute(other.path) === this.#files.absolute(this.path);
  }

  isFile(): boolean {
    return this.#files.stat(this.path)?.isDirectory === false;
  }

  isFolder(): boolean {
    return this.#files.stat(this.path)?.isDirectory === true;
  }

  *walk(depth = 0): Generator<string> {
    if (depth > MAX_DEPTH) throw new Failure(`${this.path} is nested too deeply`);

    for (const name of this.#files.list(this.path)) {
      const child = this.child(name);
      if (child.isFile()) yield name;
      for (const path of child.walk(depth + 1)) yield `${name}/${path}`;
    }
  }

  async digest(): Promise<string> {
    const hash = createHash("md5");
    for await (const bytes of this.read().body) hash.update(bytes);
    return hash.digest("hex");
  }

  read(): Content {
    const body = this.#files.stream(this.path);
    const { sizeBytes } = this.#files.stat(this.path)!;
    return { headers: { ...typeField(this.path), "content-length": String(sizeBytes) }, body };
  }

  async write(content: Content): Promise<void> {
    this.#files.makeDirectory(posix.dirname(this.path));
    await writeContent(content, this.#files.open(this.path));
  }

  remove(): void {
    this.#files.remove(this.path);
  }
}

/** A file that two folders do not have alike. */
export interface Difference {
  readonly path: string;
  /** Its state in the target. */
  readonly state: "missing" | "changed" | "extra";
}

/** Compares two folders by the contents of their files, since a container's files have no times. */
export async function* compareFolders(source: Place, target: Place): AsyncGenerator<Difference> {
  const unmatched = new Set(await Array.fromAsync(target.walk()));
  for (const path of await Array.fromAsync(source.walk())) {
    if (!unmatched.delete(path)) {
      yield { path, state: "missing" };
    } else if (await source.child(path).digest() !== await target.child(path).digest()) {
      yield { path, state: "changed" };
    }
  }
  for (const path of unmatched) yield { path, state: "extra" };
}
