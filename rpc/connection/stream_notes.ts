/** What an `EventFeed` tells the connection beside its items, which the program does not see. */

/**
 * The id after which a stream begins, if its caller gave none. It follows the kind in the stream's
 * `RESULT` frame, in MessagePack, where a client that does not expect it reads no further.
 */
export const startIds: WeakMap<object, unknown> = /* @__PURE__ */ new WeakMap();

/** For an item that holds instances of classes: a copy with their fields as they were published. */
export const fixedItems: WeakMap<object, object> = /* @__PURE__ */ new WeakMap();
