/**
 * Text encodings.
 *
 * @deprecated Import these from `@groundwork/std/parser`.
 * @internal
 * @module
 */
export {
  type DecodedText,
  decodeText,
  encodeText,
  TextEncodingError,
  type TextForm,
  Utf8Stream,
} from "../_internal/text_file.ts";
