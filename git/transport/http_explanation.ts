/**
 * A server's own words about a refusal.
 *
 * @module
 */
import { tryParseJson } from "../../_internal/is_json.ts";
import { systemClock } from "../../_internal/time.ts";
import { type ByteString, ByteWriter, encodeText } from "../_bytes.ts";
import { HTTP_LIMITS } from "./http_rules.ts";

/** Characters with which a server could control the user's terminal. */
const CONTROLS = /[^\P{Cc}\n\t]/gu;
/** The explanation in an error of S3, or of a store that imitates it. */
const XML_MESSAGE = /<Message>(?<text>[^<]*)<\/Message>/;

/** Returns a response's content type in lower case, without its parameters. */
export function mediaTypeOf({ headers }: Response): string {
  return (headers.get("content-type") ?? "").split(";")[0]!.trim().toLowerCase();
}

function decoderFor({ headers }: Response): TextDecoder {
  const found = /;\s*charset="?(?<charset>[\w-]+)/i.exec(headers.get("content-type") ?? "");
  try {
    return new TextDecoder(found?.groups?.charset);
  } catch {
    return new TextDecoder();
  }
}

/** Returns a text without what a terminal would take for commands. */
export function printable(text: string): string {
  return text.replace(CONTROLS, "").trim();
}

/** Reads the start of a refusal's body, and drops the rest. */
async function readStart(response: Response): Promise<string> {
  const reader = response.body?.getReader();
  if (reader === undefined) return "";

  const cancel = () => reader.cancel().catch(() => {});
  const timer = systemClock.after(HTTP_LIMITS.explanationMs, cancel);
  const bytes = new ByteWriter();
  try {
    while (bytes.length < HTTP_LIMITS.explanationBytes) {
      const { done, value } = await reader.read();
      if (done) break;
      bytes.append(value);
    }
  } catch {
    // The status says more than a broken body does.
  } finally {
    timer.cancel();
    await cancel();
  }
  return decoderFor(response).decode(bytes.view().subarray(0, HTTP_LIMITS.explanationBytes));
}

/** Returns a refusal's plain text, or the message of its JSON or XML. A web page has none. */
export async function wordsOf(response: Response): Promise<string> {
  const type = mediaTypeOf(response);
  if (type === "text/html") {
    await response.body?.cancel().catch(() => {});
    return "";
  }

  const text = await readStart(response);
  const message = tryParseJson<{ message?: unknown }>(text)?.message;
  if (typeof message === "string") return printable(message);
  return printable(type === "text/plain" ? text : XML_MESSAGE.exec(text)?.groups?.text ?? "");
}

/** Returns the lines to put after an error's message. */
export async function explanationOf(response: Response): Promise<ByteString> {
  const words = await wordsOf(response);
  return words && encodeText(words.split("\n").map((line) => `\nremote: ${line}`).join(""));
}
