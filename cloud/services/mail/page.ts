/** The inbox: a page of the console, and the front page of the service's own port. */
import {
  compileSearch,
  contentResponse,
  dataUrlOf,
  fileResponse,
  formatAddresses,
  HTML,
  LongText,
  type Mail,
  type MailHeader,
  type MailStore,
  PLAIN_TEXT,
} from "../../../servers/mail/internal.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import type { Context } from "../../../web/mod.ts";
import { serveModule } from "../../console/assets.ts";
import { formatNumber, formatSize } from "../../console/format.ts";
import type { ConsoleMount, ConsolePage } from "../../stack/service.ts";
import { STYLE, TEMPLATE } from "./_assets.ts";
import { MAIL } from "./definition.ts";

/** The part of the console that the inbox needs. */
export type InboxMount = Omit<ConsoleMount, "context">;

const PAGE_SIZE = 50;
const MAX_SHOWN_LENGTH = 200_000;
const MAX_LINE_LENGTH = 300;
/** These can open connections in spite of the content security policy, so they get another name. */
const CONNECTING_ELEMENT = /<(?=link|iframe|frame)/gi;
/** A tag at the end of a piece of HTML, whose name the next piece may complete. */
const CUT_TAG = /<[a-z]{0,5}$/i;

function timeOf({ entry }: MailHeader): string {
  return new Date(entry.receivedMs).toISOString().slice(0, 19).replace("T", " ");
}

function subjectOf(mail: MailHeader): string {
  return mail.subject.slice(0, MAX_LINE_LENGTH) || "(no subject)";
}

/** Returns the page's URL with other parameters. An empty one is left out. */
function urlWith(c: Context, changes: Record<string, string>): string {
  const all = Object.entries({ ...c.lazyReq.query(), done: "", ...changes });
  return `?${new URLSearchParams(all.filter(([, value]) => value !== ""))}`;
}

function describeMessage(c: Context, mail: Mail, base: string): object {
  const { id } = mail.entry;
  const names = [...mail.htmlPart ? ["HTML"] : [], ...mail.textPart ? ["Text"] : [], "Source"];
  const usual = mail.defects.length > 0 ? "Source" : names[0];
  const view = names.find((name) => name === c.query("view")) ?? usual;
  const text = view === "Text"
    ? mail.text().head(MAX_SHOWN_LENGTH + 1)
    : mail.root.source.toString("utf8", 0, MAX_SHOWN_LENGTH * 4);

  const fields = {
    "From": formatAddresses(mail.addresses("from")) || mail.envelope.from,
    "To": formatAddresses(mail.addresses("to")),
    "Cc": formatAddresses(mail.addresses("cc")),
    "Bcc": formatAddresses(mail.blindCopies()),
    "Reply-To": formatAddresses(mail.addresses("reply-to")),
  };
  return {
    id,
    subject: subjectOf(mail),
    time: timeOf(mail),
    fields: Object.entries(fields).flatMap(([name, value]) => value ? { name, value } : []),
    files: mail.files.map((part, index) => ({
      name: part.filename || part.type,
      size: formatSize(part.content().length),
      url: `${base}/file/${id}/${index}`,
    })),
    defects: mail.defects.join(" "),
    tabs: names.map((name) => ({
      name,
      url: urlWith(c, { id, view: name }),
      isCurrent: name === view,
    })),
    isHtml: view === "HTML",
    text: text.slice(0, MAX_SHOWN_LENGTH),
    isCut: text.length > MAX_SHOWN_LENGTH,
  };
}

/** Returns the messages that a search finds, the oldest first. */
async function findEntries(store: MailStore, query: string): Promise<MailHeader["entry"][]> {
  return query === "" ? store.entries() : await store.filter(compileSearch(query));
}

/** Returns the IDs that a form names: one, or those of its list without what has arrived since. */
async function chosenIds(store: MailStore, form: URLSearchParams): Promise<string[]> {
  if (form.has("id")) return form.getAll("id");
  const entries = await findEntries(store, form.get("q") ?? "");
  return entries.filter(({ number }) => number <= Number(form.get("newest"))).map(({ id }) => id);
}

async function describeInbox(c: Context, store: MailStore, base: string): Promise<object> {
  const { revision } = store;
  const query = c.query("q", "").trim();
  const entries = await findEntries(store, query);
  const newest = entries.at(-1)?.number;
  const start = Math.max(Math.floor(Number(c.query("start"))) || 0, 0);
  const page = entries.reverse().slice(start, start + PAGE_SIZE);
  const chosen = store.read(c.query("id", "")) ?? store.read(page[0]?.id ?? "");

  const rows = await Array.fromAsync(store.summarize(page), (mail) => ({
    url: urlWith(c, { id: mail.entry.id, view: "" }),
    isCurrent: mail.entry.id === chosen?.entry.id,
    subject: subjectOf(mail),
    to: mail.envelope.to.join(", ").slice(0, MAX_LINE_LENGTH),
    time: timeOf(mail),
  }));
  const pageAt = (first: number) => urlWith(c, { start: String(Math.max(first, 0)), id: "" });
  return {
    revision,
    newest,
    heading: `${formatNumber(entries.length)} ${entries.length === 1 ? "message" : "messages"}`,
    rows,
    newerUrl: start > 0 && pageAt(start - PAGE_SIZE),
    olderUrl: start + PAGE_SIZE < entries.length && pageAt(start + PAGE_SIZE),
    message: chosen && describeMessage(c, chosen, base),
  };
}

/** Yields HTML in which no element opens a connection, and whose links open in a new tab. */
function* framedPieces(html: LongText): Generator<string> {
  let isFirst = true;
  let rest = "";
  for (const piece of html) {
    const text = rest + piece;
    rest = CUT_TAG.exec(text)?.[0] ?? "";
    const safe = text.slice(0, text.length - rest.length).replace(CONNECTING_ELEMENT, "<x-");
    // The base follows the doctype, which only counts at the start.
    yield isFirst ? safe.replace(/^(?:\s*<!doctype[^>]*>)?/i, '$&<base target="_blank">') : safe;
    isFirst = false;
  }
  yield rest;
}

function frameOf(mail: Mail): Response {
  return contentResponse(new LongText(() => framedPieces(mail.htmlWith(dataUrlOf))), HTML);
}

/** Registers the inbox. `opened` returns the store while the service runs. */
export function mountInbox(console: InboxMount, opened: () => MailStore | undefined): void {
  const base = console.path === "/" ? "" : console.path;
  const files = {
    styles: [console.asset("mail.css", STYLE)],
    scripts: [serveModule(console, "mail")],
  };
  console.template(TEMPLATE);

  console.get("/", async (c) => {
    const store = opened();
    const data = store === undefined
      ? { problem: "The mail server is not running." }
      : await describeInbox(c, store, base).catch((error) => ({ problem: messageOf(error) }));
    const empty = { base, query: c.query("q", ""), revision: store?.revision, heading: "Messages" };
    return console.render(c, { ...empty, ...data, done: c.query("done") }, files);
  });
  console.get(
    "/live",
    (c) => c.text(String(opened()?.revision), 200, { "cache-control": "no-store" }),
  );

  const serve = (pattern: string, respond: (mail: Mail, c: Context) => Response | undefined) =>
    console.get(pattern, (c) => {
      const mail = opened()?.read(c.param("id")!);
      return (mail && respond(mail, c)) ?? c.text("There is no such message or file.\n", 404);
    });
  serve("/frame/:id", frameOf);
  serve("/source/:id", (mail) => contentResponse(mail.root.source, PLAIN_TEXT));
  serve("/file/:id/:index", (mail, c) => {
    const part = mail.files[Number(c.param("index"))];
    return part && fileResponse(part);
  });

  console.post("/delete", async (c) => {
    const form = new URLSearchParams(await c.lazyReq.text());
    const store = opened();
    if (store === undefined) return c.redirect(console.path, 303);

    const ids = await chosenIds(store, form);
    const only = ids.length === 1 && store.read(ids[0]!);
    const deleted = only ? `"${subjectOf(only)}"` : `${formatNumber(ids.length)} messages`;
    const done = only === undefined ? "The message was already deleted." : `Deleted ${deleted}.`;
    await store.delete(ids);
    return c.redirect(`${console.path}?${new URLSearchParams({ done })}`, 303);
  });
}

/** The page `/mail`. */
export function mailPage(opened: () => MailStore | undefined): ConsolePage {
  return { ...MAIL.page, mount: (console) => mountInbox(console, opened) };
}
