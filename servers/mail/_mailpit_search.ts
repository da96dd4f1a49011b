/** Mailpit's search language: terms that must all match, each with an optional `-` and prefix. */
import { parseSize } from "../../_internal/cli/units.ts";
import { Failure } from "../../web/api/internal.ts";
import { contains } from "./_mail.ts";
import type { Summary } from "./_summary.ts";

type Test = (mail: Summary) => boolean;

const TERM = /(?:"[^"]*"?|[^\s"])+/g;
const DATE = /^(?<year>\d{4})[/-](?<month>\d\d?)[/-](?<day>\d\d?)(?:[ t](?<time>.+))?$/;

/** The prefixes that look for a text, each with the place. */
const TEXTS: ReadonlyMap<string, (mail: Summary) => string> = new Map([
  ["from", (mail: Summary) => mail.addressLine("from")],
  ["to", (mail) => mail.addressLine("to")],
  ["cc", (mail) => mail.addressLine("cc")],
  ["bcc", (mail) => mail.addressLine("bcc")],
  ["reply-to", (mail) => mail.addressLine("reply-to")],
  ["addressed", (mail) => mail.addressLine("from", "to", "cc", "bcc", "reply-to")],
  ["subject", (mail) => mail.subject],
  ["message-id", (mail) => mail.messageId ?? ""],
  ["username", (mail) => mail.envelope.username],
]);

const hasAttachment: Test = ({ attachmentCount }) => attachmentCount > 0;
const hasInline: Test = ({ inlineCount }) => inlineCount > 0;
const STATES: ReadonlyMap<string, Test> = new Map([
  ["is:read", ({ entry }: Summary) => entry.isRead],
  ["is:unread", ({ entry }) => !entry.isRead],
  ["is:tagged", ({ entry }) => entry.tags.length > 0],
  ["has:attachment", hasAttachment],
  ["has:attachments", hasAttachment],
  ["has:inline", hasInline],
  ["has:inlines", hasInline],
]);

function refuse(what: string, text: string): never {
  throw new Failure(400, "bad_data", `Error: "${text}" is not ${what}`);
}

/** A date without a zone is in UTC, as in Mailpit's image. */
function timeOf(text: string): number {
  const { year, month = "", day = "", time = "00:00" } = DATE.exec(text)?.groups ?? {};
  const zone = /(?:Z|[+-]\d\d:?\d\d)$/i.test(time) ? "" : "Z";
  const timeMs = Date.parse(
    `${year}-${month.padStart(2, "0")}-${day.padStart(2, "0")}T${time.toUpperCase()}${zone}`,
  );
  return year && !Number.isNaN(timeMs) ? timeMs : refuse("a date such as 2030-12-31", text);
}

function sizeOf(text: string): number {
  return parseSize(text.replace(/[km]$/, "$&b")) ?? refuse("a size such as 2M", text);
}

/** @param term In lower case, and without its quotes and its sign. */
function compileTerm(term: string): Test {
  const state = STATES.get(term);
  if (state !== undefined) return state;

  const prefix = term.slice(0, Math.max(term.indexOf(":"), 0));
  const value = term.slice(prefix.length + 1);
  const textOf = TEXTS.get(prefix);
  if (textOf !== undefined) return (mail) => contains(textOf(mail), value);

  if (prefix === "tag") return ({ entry }) => entry.tags.some((tag) => tag.toLowerCase() === value);
  if (prefix === "after" || prefix === "before") {
    const timeMs = timeOf(value);
    return ({ entry }) =>
      prefix === "after" ? entry.receivedMs >= timeMs : entry.receivedMs <= timeMs;
  }
  if (prefix === "larger" || prefix === "smaller") {
    const limit = sizeOf(value);
    return ({ entry }) => prefix === "larger" ? entry.sizeBytes > limit : entry.sizeBytes < limit;
  }
  return (mail) => mail.mentions(term);
}

/**
 * Returns the test for a query. Upper and lower case are the same.
 *
 * @throws {Failure} 400, for an empty query, or a date or a size that cannot be read.
 */
export function compileSearch(query: string): Test {
  const tests = [...query.toLowerCase().matchAll(TERM)].map(([written]): Test => {
    const term = written.replaceAll('"', "");
    if (!/^[-!]./.test(term)) return compileTerm(term);
    const test = compileTerm(term.slice(1));
    return (mail) => !test(mail);
  });

  if (tests.length === 0) throw new Failure(400, "bad_data", "Error: no search query");
  return (mail) => tests.every((test) => test(mail));
}
