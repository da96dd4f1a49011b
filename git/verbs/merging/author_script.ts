/**
 * The file `author-script`, in which `am` and `rebase` keep an author while they are stopped.
 *
 * @module
 */
import { type ByteString, shellQuote } from "../../_bytes.ts";
import { splitWords } from "../../system/program.ts";
import { parseSignature } from "../../objects/objects.ts";
import type { Context } from "../context.ts";

/** The text for an author. */
export function formatAuthorScript(author: ByteString): ByteString {
  const { name, email, time, zone } = parseSignature(author);
  return `GIT_AUTHOR_NAME=${shellQuote(name)}\nGIT_AUTHOR_EMAIL=${
    shellQuote(email)
  }\nGIT_AUTHOR_DATE='@${time} ${zone}'\n`;
}

/** The author of such a text. */
export function parseAuthorScript(context: Context, text: ByteString): ByteString {
  const [name, email, date] = splitWords(text).map((word) => word.slice(word.indexOf("=") + 1));
  return context.ident("author", { name, email, date: date || undefined, strict: false });
}
