/**
 * The parts of a commit's message: its subject and its body.
 *
 * @module
 */
import { type ByteString, trimSpaceEnd } from "../_bytes.ts";

/** The subject: the first paragraph on one line. */
export function subjectOf(message: ByteString): ByteString {
  const lines: string[] = [];
  for (const line of fromFirstText(message).split("\n")) {
    const text = trimSpaceEnd(line);
    if (text === "") break;
    lines.push(text);
  }
  return lines.join(" ");
}

/** Returns the first line of a message, by which a pick or revert names its commit. */
export function firstLineOf(message: ByteString): ByteString {
  return fromFirstText(message).split("\n", 1)[0]!;
}

/** Returns the part of a message that follows the subject. */
export function bodyOf(message: ByteString): ByteString {
  const text = fromFirstText(message);
  const lines = text.split("\n");
  let i = 0;
  while (i < lines.length && trimSpaceEnd(lines[i]!) !== "") i++;
  while (i < lines.length && trimSpaceEnd(lines[i]!) === "") i++;
  return lines.slice(i).join("\n");
}

/** Returns a message without the blank lines at its start. */
export function fromFirstText(message: ByteString): ByteString {
  return message.replace(/^([\t\r ]*\n)+/, "");
}

/** Returns the subject with its line breaks. */
export function firstParagraph(message: ByteString): ByteString {
  const lines = `${fromFirstText(message)}\n`.split("\n").map((line) => trimSpaceEnd(line));
  return lines.slice(0, lines.indexOf("")).join("\n");
}

/** The subject's first line as part of a file name. */
export function sanitizedSubject(message: ByteString): ByteString {
  return fromFirstText(message).split("\n", 1)[0]!.replace(/[^A-Za-z0-9._]+/g, "-")
    .replace(/\.+/g, ".").replace(/^-+|[-.]+$/g, "");
}
