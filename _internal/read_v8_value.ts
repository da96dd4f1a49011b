import type { DefaultDeserializer } from "node:v8";

/**
 * Reads what `serialize()` of `node:v8` has written. Each typed array gets a buffer of its own, where
 * Node's would be a part of the input or of its shared pool.
 */
export function readV8Value<V>(Deserializer: typeof DefaultDeserializer, bytes: Uint8Array): V {
  // Some versions of Deno misread a view that does not begin its buffer.
  const reader = new Deserializer(
    bytes.byteOffset === 0 ? bytes : new Uint8Array(bytes),
  );
  const hooks = reader as unknown as { _readHostObject(): ArrayBufferView };
  const readView = hooks._readHostObject.bind(reader);
  hooks._readHostObject = () => withOwnBuffer(readView());

  reader.readHeader();
  return reader.readValue();
}

function withOwnBuffer(view: ArrayBufferView): ArrayBufferView {
  const buffer = view.buffer.slice(view.byteOffset, view.byteOffset + view.byteLength);
  if (view.constructor.name === "Buffer") return globalThis.Buffer.from(buffer);
  return new (view.constructor as new (buffer: ArrayBufferLike) => ArrayBufferView)(buffer);
}
