import { checkOptions, type OptionRules } from "../../_internal/options.ts";

const SLAB_BYTES = 16_384;
/** A longer result gets a buffer of its own: copying costs more than making one by then. */
const LARGEST_BYTES = 1_024;

let slab: Uint8Array<ArrayBuffer> = new Uint8Array(0);
let used = 0;

/**
 * How the result of an encoder is handed over.
 *
 * @category Codecs
 */
export interface EncodeOptions {
  /**
   * Whether small results may be parts of a buffer that they share, as those of Node.js' `Buffer` are. That is two to three times as fast
   * for them. Such a result can be read, sent and copied like any other; its `buffer` must not be transferred to a worker.
   *
   * @default {false}
   */
  shared?: boolean;
}

/**
 * An option of the encoders and decoders of MessagePack and CBOR.
 *
 * @category Codecs
 */
export interface PreserveOptions {
  /**
   * Whether each `Map`, `Set`, `bigint`, `undefined` item and lone surrogate is kept. Set it for both encoding and decoding. CBOR
   * uses the tags 2, 3, 258, 259 and 262. MessagePack uses the reserved byte 0xc1, which other programs cannot read.
   *
   * @default {false}
   */
  preserveTypes?: boolean;
}

const ENCODE_RULES = { shared: "boolean" } as const;

/** Checks the options of a codec's function. As the callback of `map()`, it gets an index in their place. */
export function checkCodecOptions<Options extends object>(
  owner: string,
  options: Options | undefined,
  rules: NoInfer<OptionRules<Options>>,
): Options | undefined {
  return options == null || typeof options === "number"
    ? undefined
    : checkOptions(owner, options, rules);
}

/** The general check would add half to the time of a small message, so it runs only for what looks wrong. */
function checkEncodeOptions(options: EncodeOptions): void {
  for (const name in options) {
    if (name !== "shared" || typeof options.shared !== "boolean") {
      checkOptions("an encoder", options, ENCODE_RULES);
    }
  }
}

/** Copies the first `length` bytes of a buffer that is used again. */
export function copyResult(
  buf: Uint8Array<ArrayBuffer>,
  length: number,
  options: EncodeOptions | undefined,
): Uint8Array<ArrayBuffer> {
  if (options !== undefined) checkEncodeOptions(options);
  if (options?.shared !== true || length > LARGEST_BYTES) return buf.slice(0, length);
  if (used + length > slab.length) {
    slab = new Uint8Array(SLAB_BYTES);
    used = 0;
  }
  const start = used;
  used += length;
  if (length > 64) slab.set(buf.subarray(0, length), start);
  else for (let i = 0; i < length; i++) slab[start + i] = buf[i]!;
  return slab.subarray(start, used);
}
