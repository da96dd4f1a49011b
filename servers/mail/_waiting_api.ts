/** The routes that the helper for tests uses. The server waits, so fake timers have no effect. */
import { Waiters } from "../../_internal/sync/waiters.ts";
import { systemClock } from "../../_internal/time.ts";
import type { App, Context } from "../../web/mod.ts";
import { decodeWords, withLf } from "./_decode.ts";
import { LongText, PIECE_LENGTH } from "./_long_text.ts";
import { isInline, type Mail, type MailHeader } from "./_mail.ts";
import type { Part } from "./_mime.ts";
import { countOf, jsonResponse, listResponse } from "./_responses.ts";
import type { MailStore } from "./_store.ts";

/** The messages that a failed wait names, to show what has come instead. */
const MAX_NAMED = 5;

function filterOf(c: Context, store: MailStore): (mail: MailHeader) => boolean {
  const [to, from, subject, text] = ["to", "from", "subject", "text"].map((name) => c.query(name));
  const has = (addresses: readonly string[], wanted: string) =>
    addresses.some((address) => address.toLowerCase() === wanted.toLowerCase());

  return (mail) =>
    (to === undefined || has(mail.envelope.to, to)) &&
    (from === undefined || has(mail.addresses("from").map(({ address }) => address), from)) &&
    (subject === undefined || mail.subject.includes(subject)) &&
    (text === undefined || store.read(mail.entry.id)?.text().includes(text) === true);
}

function base64Of(part: Part): LongText {
  // Three bytes give four digits, so only the last piece has padding.
  const step = 3 * PIECE_LENGTH;
  return new LongText(function* () {
    const content = part.content();
    for (let at = 0; at < content.length; at += step) {
      yield content.toString("base64", at, at + step);
    }
  });
}

function describe(mail: Mail): object {
  const { entry, envelope, root } = mail;
  const headers = root.fields.map(([name, value]) => [name.toLowerCase(), decodeWords(value)]);
  return {
    id: entry.id,
    receivedMs: entry.receivedMs,
    envelope: { from: envelope.from, to: envelope.to },
    from: mail.addresses("from")[0],
    to: mail.addresses("to"),
    cc: mail.addresses("cc"),
    subject: mail.subject,
    text: withLf(mail.text()),
    html: withLf(mail.html()),
    links: mail.links(),
    headers: Object.fromEntries(headers.reverse()),
    attachments: mail.files.map((part) => ({
      filename: part.filename,
      type: part.type,
      isInline: isInline(part),
      content: base64Of(part),
    })),
  };
}

/** Returns the oldest unread message that passes a test, once there is one, and marks it as read. */
async function takeNext(
  store: MailStore,
  test: (mail: MailHeader) => boolean,
  signal: AbortSignal,
): Promise<Mail | undefined> {
  const arrivals = new Waiters();
  using _subscription = store.subscribe(() => arrivals.wake());
  const tested = new Set<string>();

  while (true) {
    const arrival = arrivals.wait(signal);
    const fresh = store.entries().filter(({ id, isRead }) => !isRead && !tested.has(id));
    for await (const summary of store.summarize(fresh)) {
      const { id } = summary.entry;
      tested.add(id);
      const mail = test(summary) ? store.read(id) : undefined;
      // Another wait may have taken it meanwhile.
      if (mail !== undefined && await store.mark([id], { isRead: true }) > 0) return mail;
    }

    if (signal.aborted) return undefined;
    await arrival;
  }
}

/** @param closing Ends all waits. */
export function addWaitingRoutes(app: App, store: MailStore, closing: AbortSignal): void {
  app.get(
    "/inbox/v1/messages",
    async (c) => {
      const entries = await store.filter(filterOf(c, store));
      return await listResponse(c, store.readEach(entries), { describe });
    },
  );

  app.post("/inbox/v1/next", async (c) => {
    const ended = new AbortController();
    const end = () => ended.abort();
    const timer = systemClock.after(countOf(c, "timeoutMs", 0), end);
    for (const signal of [closing, c.signal]) signal.addEventListener("abort", end);

    const mail = await takeNext(store, filterOf(c, store), ended.signal).finally(() => {
      timer.cancel();
      closing.removeEventListener("abort", end);
    });
    if (mail !== undefined) return jsonResponse({ message: describe(mail) });

    const latest = await Array.fromAsync(
      store.summarize(store.entries().slice(-MAX_NAMED)),
      ({ subject, envelope, entry }) => ({ subject, to: envelope.to, isRead: entry.isRead }),
    );
    return c.json({ latest });
  });
}
