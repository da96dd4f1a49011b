import { checkOptions } from "../../_internal/options.ts";
import { FILE_RULES } from "./_file_rules.ts";
import { sendFile, statusOfError } from "./_send.ts";
import { methodNotAllowed, plain } from "./_plain_response.ts";
import { registeredTypes } from "./_registry.ts";
import type { ServeFileOptions } from "./types.ts";

/** Answers with one file, for `c.file()` and `serveFile()`. */
export async function answerWithFile(
  request: Request,
  path: string,
  options: ServeFileOptions = {},
): Promise<Response> {
  options = checkOptions("serveFile()", options, FILE_RULES);
  if (request.method !== "GET" && request.method !== "HEAD") return methodNotAllowed();
  if (typeof Deno === "undefined") {
    throw new TypeError("Cannot serve a file: this runtime has no files");
  }
  try {
    const info = Deno.statSync(path);
    const file = { path, askedPath: path, info, isAllowed: undefined };
    return await sendFile(request, file, options, await registeredTypes());
  } catch (error) {
    const status = statusOfError(error);
    if (status === undefined) throw error;
    return plain(status);
  }
}
