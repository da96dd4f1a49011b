/**
 * The way from a name through symbolic refs, for reading and for writing.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import { isRefName } from "./ref_name.ts";
import type { FileRefStore, RefValue } from "./ref_store.ts";

/** The longest chain of symbolic refs that is followed. */
const MAX_LINKS = 5;

/** The refs that a name leads through. */
export interface Trail {
  /** The symbolic refs that were followed. */
  readonly links: readonly ByteString[];
  readonly end: ByteString;
  /** The value at the end, or why it cannot be read. It is symbolic if it cannot be followed. */
  readonly value: RefValue | GitError | undefined;
}

/** Reads a ref, and returns its damage instead of throwing it. */
export function inspectRef(store: FileRefStore, name: ByteString): Trail["value"] {
  try {
    return store.read(name);
  } catch (error) {
    if (error instanceof GitError) return error;
    throw error;
  }
}

/** The name that a value points to, if it is symbolic. */
export function targetOf(value: Trail["value"]): ByteString | undefined {
  return value !== undefined && "target" in value ? value.target : undefined;
}

/** Follows a ref as far as possible. */
export function trailFrom(store: FileRefStore, end: ByteString, links: ByteString[] = []): Trail {
  const value = inspectRef(store, end);
  const next = targetOf(value);
  const goesOn = next && links.length < MAX_LINKS && isRefName(next, { oneLevel: true });
  return goesOn ? trailFrom(store, next, [...links, end]) : { links, end, value };
}

/** Explains why a trail ends at a symbolic ref. */
export function deadEnd({ links, end }: Trail): ByteString {
  return links.length === MAX_LINKS
    ? `The symbolic refs behind '${links[0]}' are nested too deeply`
    : `The ref '${end}' is damaged`;
}
