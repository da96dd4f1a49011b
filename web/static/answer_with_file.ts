import { checkOptions } from "../../_internal/options.ts";
import { FILE_RULES } from "./_file_rules.ts";
import { sendFile, statusOfError, type TypeLookup } from "./_send.ts";
import { methodNotAllowed, plain } from "./_plain_response.ts";
import { COMMON_TYPES } from "./_common_types.ts";
import type { ServeFileOptions } from "./types.ts";

const commonType: TypeLookup = (extension) => COMMON_TYPES[extension];

/** Answers with one file, for `c.file()` and `serveFile()`. They differ in the types that they know. */
export async function answerWithFile(
  request: Request,
  path: string,
  options: ServeFileOptions = {},
  loadTypes?: () => Promise<TypeLookup>,
): Promise<Response> {
  options = checkOptions("serveFile()", options, FILE_RULES);
  if (request.method !== "GET" && request.method !== "HEAD") return methodNotAllowed();
  if (typeof Deno === "undefined") {
    throw new TypeError("Cannot serve a file: this runtime has no files");
  }
  try {
    const info = Deno.statSync(path);
    const file = { path, askedPath: path, info, isAllowed: undefined };
    return await sendFile(request, file, options, await loadTypes?.() ?? commonType);
  } catch (error) {
    const status = statusOfError(error);
    if (status === undefined) throw error;
    return plain(status);
  }
}
