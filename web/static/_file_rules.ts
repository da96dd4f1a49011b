import { either, oneOf, type OptionRules } from "../../_internal/options.ts";
import type { ServeFileOptions } from "./types.ts";

export const FILE_RULES: OptionRules<ServeFileOptions> = {
  etag: oneOf("auto", "strong", "weak", false),
  cacheControl: either("string", "function", oneOf(false)),
  precompressed: "boolean",
  contentTypes: "object",
  headers: "object",
  maxRanges: "nonNegative",
  chunkBytes: "nonNegative",
};
