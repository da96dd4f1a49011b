/** Takes the files and forms out of a call's arguments, which no codec can write, and puts them back. */
import { defineMember, isPlainObject } from "../../_internal/records.ts";
import { MAX_DEPTH, tooDeep } from "../codecs/byte_reader.ts";
import { createFormData, isFormData } from "../codecs/instances.ts";
import { RpcError } from "../rpc_error.ts";

/** The most files of one call. */
const MAX_FILES = 10_000;

/** A `File` or `Blob` without its bytes. */
export interface FileEntry {
  /** The keys that lead to it from the list of arguments. The encoded arguments have `null` there. */
  path: string[];
  sizeBytes: number;
  type: string;
  /** Only a `File` has a name and a time. */
  name?: string;
  lastModified?: number;
  /**
   * Marks a `FormData`, which has no bytes and comes after its files. The arguments have its entries
   * in its place, so a server that does not know the mark refuses the call.
   */
  isForm?: boolean;
}

/** Arguments, with their files apart. */
export interface Separated {
  args: unknown[];
  entries: FileEntry[];
  blobs: Blob[];
}

/** Replaces each file in arrays and plain objects by `null`, and each form by its entries. The caller's values stay as they are. */
export function takeFiles(args: unknown[]): Separated {
  const entries: FileEntry[] = [];
  const blobs: Blob[] = [];
  const path: (string | number)[] = [];

  const without = (value: unknown): unknown => {
    const isList = Array.isArray(value);
    if (!isList && !isPlainObject(value)) {
      if (typeof value === "object" && value !== null && isFormData(value)) {
        const fields = without([...value]);
        entries.push({ path: path.map(String), sizeBytes: 0, type: "", isForm: true });
        return fields;
      }
      if (!(value instanceof Blob)) return value;
      const named = value instanceof File && { name: value.name, lastModified: value.lastModified };
      entries.push({ path: path.map(String), sizeBytes: value.size, type: value.type, ...named });
      blobs.push(value);
      return null;
    }
    if (path.length > MAX_DEPTH) throw tooDeep("write");

    let copy: object | undefined;
    for (const key of isList ? value.keys() : Object.keys(value)) {
      const member = (value as Record<string, unknown>)[key];
      if (typeof member !== "object") continue;
      path.push(key);
      const replaced = without(member);
      path.pop();
      if (replaced === member) continue;
      copy ??= isList ? [...value] : { ...value };
      defineMember(copy, String(key), replaced);
    }
    return copy ?? value;
  };

  return { args: without(args) as unknown[], entries, blobs };
}

/** Appends files to the start of a body. They are not read if `fetch` can stream them. */
export async function joinFiles(start: Uint8Array<ArrayBuffer>, files: Blob[]): Promise<Blob> {
  const body = new Blob([start, ...files]);
  if (body.size === files.reduce((sum, { size }) => sum + size, start.length)) return body;

  // Bun's `Blob` leaves out a part that is still on the disk.
  return new Blob([start, ...await Promise.all(files.map((file) => file.arrayBuffer()))]);
}

/** Puts files into the arguments. `bytes` has their contents, one after another. */
export function putFiles(
  args: unknown[],
  entries: readonly FileEntry[],
  bytes: Uint8Array<ArrayBuffer>,
): void {
  if (entries.length > MAX_FILES) {
    const message = `The call has ${entries.length} files; the server takes ${MAX_FILES}`;
    throw new RpcError("too_large", message, { notStarted: true });
  }

  let offset = 0;
  for (const { path, sizeBytes, type, name, lastModified = 0, isForm } of entries) {
    if (!Number.isInteger(sizeBytes) || sizeBytes < 0) throw new TypeError("a file has no size");
    const content = [bytes.subarray(offset, offset + sizeBytes)];
    offset += sizeBytes;

    const parent = path.slice(0, -1).reduce<unknown>(memberOf, args);
    const key = path.at(-1)!;
    const member = memberOf(parent, key);
    if (isForm && Array.isArray(member)) {
      defineMember(parent as object, key, createFormData(member));
      continue;
    }

    if (member !== null) throw new TypeError("a file has no place in the arguments");
    const file = name === undefined
      ? new Blob(content, { type })
      : new File(content, name, { type, lastModified });
    defineMember(parent as object, key, file);
  }
  if (offset !== bytes.length) throw new TypeError("its length differs from that of its parts");
}

/** Reads only own members, so that no path leads to a prototype. */
function memberOf(parent: unknown, key: string): unknown {
  const isOwn = typeof parent === "object" && parent !== null && Object.hasOwn(parent, key);
  return isOwn ? (parent as Record<string, unknown>)[key] : undefined;
}
