import { decodeBase64 } from "@std/encoding";
import type { HeaderField } from "../../web/http2/mod.ts";

/** A value: text, or bytes where the key ends in `-bin`. */
export type MetadataValue = string | Uint8Array;

/** The initial entries of {@linkcode Metadata}. */
export type MetadataInit = Metadata | Readonly<Record<string, MetadataValue | MetadataValue[]>>;

const KEY = /^[0-9a-z_.-]+$/;
/** Those of gRPC's own keys that programs look at. */
const SHOWN = new Set([
  "grpc-status-details-bin",
  "grpc-previous-rpc-attempts",
  "grpc-retry-pushback-ms",
]);
/** Fields that describe a connection or a body: sent on as metadata, they would break the call. */
const TRANSPORT = new Set([
  "connection",
  "content-encoding",
  "content-length",
  "content-type",
  "host",
  "keep-alive",
  "proxy-connection",
  "te",
  "transfer-encoding",
  "upgrade",
]);
/** Printable ASCII. */
const TEXT = /^[ -~]*$/;

/**
 * The headers and trailers of a call, in both directions: names in lower case, each with any
 * number of values.
 *
 * @example
 * ```ts
 * import { Metadata } from "@groundwork/std/rpc/grpc";
 * import { assertEquals } from "@std/assert";
 *
 * const metadata = new Metadata({ "request-id": "7" });
 * metadata.add("trace-bin", new Uint8Array([1, 2]));
 * assertEquals(metadata.get("Request-Id"), ["7"]);
 * ```
 */
export class Metadata {
  #fields: readonly HeaderField[] | undefined;
  #values = new Map<string, MetadataValue[]>();

  /**
   * Makes metadata, empty or from an object.
   *
   * @throws {TypeError} If a key or value can't be sent.
   */
  constructor(init: MetadataInit = {}) {
    if (init instanceof Metadata) {
      this.merge(init);
      return;
    }
    for (const [key, given] of Object.entries(init)) {
      for (const value of Array.isArray(given) ? given : [given]) this.add(key, value);
    }
  }

  /** Makes metadata of header fields, those left out that belong to gRPC or HTTP. */
  static fromFields(fields: readonly HeaderField[]): Metadata {
    const metadata = new Metadata();
    metadata.#fields = fields;
    return metadata;
  }

  /** Reads the fields on first use: few handlers look. */
  #read(): Map<string, MetadataValue[]> {
    const fields = this.#fields;
    if (fields === undefined) return this.#values;
    this.#fields = undefined;
    for (const [name, value] of fields) {
      if (name.startsWith("grpc-") && !SHOWN.has(name)) continue;
      if (TRANSPORT.has(name)) continue;
      if (!name.endsWith("-bin")) this.#push(name, value);
      else for (const part of value.split(",")) this.#push(name, decodeBinary(part));
    }
    return this.#values;
  }

  #push(key: string, value: MetadataValue): void {
    const values = this.#values.get(key);
    if (values === undefined) this.#values.set(key, [value]);
    else values.push(value);
  }

  /** The values of a key, none where it is not there. */
  get(key: string): MetadataValue[] {
    return [...this.#read().get(key.toLowerCase()) ?? []];
  }

  /**
   * Replaces the values of a key by one.
   *
   * @throws {TypeError} If the key or the value can't be sent.
   */
  set(key: string, value: MetadataValue): void {
    const name = checkEntry(key, value);
    this.#read().set(name, [copyOf(value)]);
  }

  /**
   * Adds a value to a key.
   *
   * @throws {TypeError} If the key or the value can't be sent.
   */
  add(key: string, value: MetadataValue): void {
    const name = checkEntry(key, value);
    this.#read();
    this.#push(name, copyOf(value));
  }

  /** Removes a key. */
  remove(key: string): void {
    this.#read().delete(key.toLowerCase());
  }

  /** The first value of each key. */
  getMap(): Record<string, MetadataValue> {
    return Object.fromEntries([...this.#read()].map(([key, values]) => [key, values[0]!]));
  }

  /** A copy. */
  clone(): Metadata {
    return new Metadata(this);
  }

  /** Adds all values of another one. */
  merge(other: Metadata): void {
    this.#read();
    for (const [key, values] of other.#read()) for (const value of values) this.#push(key, value);
  }

  /** The header fields to send. */
  toFields(): HeaderField[] {
    const fields: HeaderField[] = [];
    for (const [key, values] of this.#read()) {
      for (const value of values) {
        const text = typeof value === "string" ? value : value.toBase64({ omitPadding: true });
        fields.push([key, text]);
      }
    }
    return fields;
  }

  /** Keys with all their values. */
  toJSON(): Record<string, MetadataValue[]> {
    return Object.fromEntries(this.#read());
  }
}

function copyOf(value: MetadataValue): MetadataValue {
  return typeof value === "string" ? value : new Uint8Array(value);
}

function checkEntry(key: string, value: MetadataValue): string {
  const name = key.toLowerCase();
  if (!KEY.test(name) || TRANSPORT.has(name) || (name.startsWith("grpc-") && !SHOWN.has(name))) {
    throw new TypeError(`Cannot use ${JSON.stringify(key)} as a key of metadata`);
  }
  if (name.endsWith("-bin") ? !(value instanceof Uint8Array) : typeof value !== "string") {
    const wanted = name.endsWith("-bin") ? "a Uint8Array" : "a string";
    throw new TypeError(`The metadata value of ${name} must be ${wanted}`);
  }
  if (typeof value === "string" && (!TEXT.test(value) || value.trim() !== value)) {
    throw new TypeError(
      `The metadata value of ${name} must be printable ASCII without spaces around it: use ${name}-bin`,
    );
  }
  return name;
}

/** Decodes a value with or without padding; one that is not Base64 is returned as its UTF-8 bytes. */
function decodeBinary(text: string): Uint8Array {
  const trimmed = text.trim();
  try {
    return decodeBase64(trimmed);
  } catch {
    return new TextEncoder().encode(trimmed);
  }
}
