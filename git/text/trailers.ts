/**
 * Trailers: the `Token: value` lines at the end of a message (git-interpret-trailers).
 *
 * @module
 */
import { type ByteString, splitLines, trimSpace } from "../_bytes.ts";

/** A trailer, or with an empty token another line among trailers. */
export interface Trailer {
  token: ByteString;
  value: ByteString;
  /** As it stands in the message, without the last line feed. */
  text: ByteString;
}

/** How trailers are recognised. */
export interface TrailerSyntax {
  /** Default `:`. */
  separators?: string;
  /** Default `#`. */
  comment?: string;
  /** Whether a token is configured. */
  isKnown?: (token: ByteString) => boolean;
  /** Whether a line of `---` ends the message. */
  divider?: boolean;
}

/** Splits a line at its separator; `undefined` when it is not a trailer. */
export function parseTrailer(text: ByteString, separators: string): Trailer | undefined {
  const { length } = /^(?:[A-Za-z0-9-]+[ \t]*)?/.exec(text)![0];
  if (length === text.length || !separators.includes(text[length]!)) return undefined;
  return {
    token: trimSpace(text.slice(0, length)),
    value: trimSpace(text.slice(length + 1)),
    text,
  };
}

/** The number of lines before the patch, the scissors, and closing comments or conflicts. */
function messageLength(lines: readonly ByteString[], comment: string, divider: boolean): number {
  const scissors = `${comment} ${"-".repeat(24)} >8 `;
  const cut = lines.findIndex((line) =>
    line.startsWith(scissors) || (divider && /^---\s/.test(line))
  );
  const kept = cut < 0 ? lines : lines.slice(0, cut);

  const isFiller = (line: ByteString) => line === "\n" || line.startsWith(comment);
  const lastProse = kept.findLastIndex((line) =>
    !isFiller(line) && !/^(\t|Conflicts:\n)/.test(line)
  );
  // Indented lines are text, unless they are the paths below a closing `Conflicts:`.
  const list = kept.indexOf("Conflicts:\n", lastProse + 1);
  return kept.slice(0, list < 0 ? undefined : list).findLastIndex((line, at) =>
    at === 0 || !isFiller(line)
  ) + 1;
}

/** A message as the text before its trailers, the trailers, and the text after them. */
export function splitTrailers(
  message: ByteString,
  syntax: TrailerSyntax = {},
): { before: ByteString; trailers: Trailer[]; after: ByteString } {
  const { separators = ":", comment = "#", divider = false } = syntax;
  const lines = splitLines(message);
  const after = lines.splice(messageLength(lines, comment, divider)).join("");
  const last = lines.findLastIndex((line) => trimSpace(line) !== "");
  const start = lines.findLastIndex((line, at) => at < last && trimSpace(line) === "") + 1;
  const trailers: Trailer[] = [];
  for (const whole of lines.slice(start, last + 1)) {
    if (whole.startsWith(comment)) continue;
    const line = whole.replace(/\n$/, "");
    const text = /^[ \t]/.test(line) && trailers.at(-1)?.token
      ? `${trailers.pop()!.text}\n${line}`
      : line;
    const parsed = parseTrailer(text, separators);
    trailers.push(parsed?.token ? parsed : { token: "", value: text, text });
  }
  const isOwn = ({ text }: Trailer) => /^(Signed-off-by: |\(cherry picked from commit )/.test(text);
  const count = trailers.filter((one) => one.token !== "" || isOwn(one)).length;
  const recognised = trailers.some((one) =>
    isOwn(one) || (one.token !== "" && syntax.isKnown?.(one.token))
  );
  return start > 0 && count > 0 && count * (recognised ? 4 : 1) >= trailers.length
    ? { before: lines.slice(0, start).join(""), trailers, after }
    : { before: lines.join(""), trailers: [], after };
}

/**
 * Adds a line as the last trailer, unless it is that already. It goes above the closing comments of
 * a draft. In a message that was already committed, such lines are text.
 */
export function appendTrailer(message: ByteString, line: ByteString, isDraft = false): ByteString {
  const { trailers, after } = splitTrailers(message, { comment: isDraft ? "#" : "\0" });
  if (trailers.at(-1)?.text === line) return message;
  const text = message.slice(0, message.length - after.length).replace(/\n+$/, "");
  return `${text}${trailers.length > 0 ? "\n" : "\n\n"}${line}\n${
    /^\n*$/.test(after) ? "" : after
  }`;
}
