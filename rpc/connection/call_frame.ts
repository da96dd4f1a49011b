import { RPC_FIELD } from "../../_internal/net/unread_notice.ts";

/** The flags of a CALL frame. They take one byte after the header, and their details follow in this order. */
export const CallFlag = {
  /** The time that is left for the call, in milliseconds. */
  TIMEOUT: 1,
  /** A map of texts in MessagePack. */
  METADATA: 2,
  /** The result is kept until it is released: a later call may refer to it. */
  KEEP: 4,
  /** Not a service's method but one of an object that a method returned: its number, and the method's name. */
  OBJECT: 8,
  /** The same, of the result of a call that may still run. */
  RESULT: 16,
  /** Arguments that are not values: their count, then for each its index, its kind and a number. */
  SPECIAL: 32,
} as const;

/** The kinds of arguments that are not values. */
export const Special = {
  /** The result of a call that may still run. */
  RESULT: 0,
  /** A stream; its items follow. */
  STREAM: 1,
  /** An object of the server that the client holds. */
  OBJECT: 2,
  /** `undefined`, which codecs turn into something else: a parameter's default would not apply. */
  UNDEFINED: 3,
} as const;

/** The kinds of content of a RESULT frame. */
export const ResultKind = {
  VALUE: 0,
  UNDEFINED: 1,
  STREAM: 2,
  OBJECT: 3,
} as const;

/** The kinds of things that a RELEASE frame releases. */
export const Release = { RESULT: 0, OBJECT: 1 } as const;

/** The version that both ends speak. */
export const VERSION = 1;
/** The first bytes in both directions. */
export const MAGIC: Uint8Array = new TextEncoder().encode("GWRPC");

/** The header of every HTTP request that carries calls. A page of another origin may send it only if CORS allows it. */
export const FIELD: string = RPC_FIELD;

/** The longest `Service.method`, in bytes. */
export const MAX_NAME_BYTES = 1_024;

/** Why a server refuses a handshake; 0 accepts it. */
export const Refusal = { CODEC: 1, VERSION: 2, BUSY: 3 } as const;

/** Whether something iterates by itself: a generator, or what has an async iterator. Arrays and maps are values. */
export function isStream(value: unknown): value is AsyncIterable<unknown> | Iterable<unknown> {
  if (typeof value !== "object" || value === null) return false;
  return Symbol.asyncIterator in value ||
    (Symbol.iterator in value && typeof (value as { next?: unknown }).next === "function");
}

/**
 * The id after which a stream begins, if its caller gave none. It follows the kind in the stream's
 * `RESULT` frame, in MessagePack, where a client that does not expect it reads no further. If it
 * is found later, it is the content of a `PONG` with the call's id, which such a client ignores.
 */
export const startIds: WeakMap<object, unknown> = /* @__PURE__ */ new WeakMap();

/** The id up to which a stream's source has got without an item: the content of its latest `PONG`. */
export const passedIds: WeakMap<object, unknown> = /* @__PURE__ */ new WeakMap();

/** For an item of an `EventFeed` that holds instances of classes: a copy with their fields as they were published. */
export const fixedItems: WeakMap<object, object> = /* @__PURE__ */ new WeakMap();
