import { decodeText, TextEncodingError } from "../../../_internal/decode_text.ts";
import { ContainerError } from "../container_error.ts";
import type { RootFolder } from "../linux/root_folder.ts";

/**
 * Returns the text of a Dockerfile or a `.dockerignore` in a build's context, if it is there.
 *
 * @throws {ContainerError} `invalid` if it is not UTF-8.
 */
export function readContextFile(context: RootFolder, path: string): string | undefined {
  const bytes = context.readBytes(path);
  try {
    return bytes && decodeText(bytes, path);
  } catch (error) {
    throw error instanceof TextEncodingError ? new ContainerError("invalid", error.message) : error;
  }
}
