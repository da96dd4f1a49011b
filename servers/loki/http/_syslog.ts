/** Stores the messages of a syslog listener. */
import { sleep } from "../../../_internal/time.ts";
import { labelsKey, toLabelList } from "../../series/internal.ts";
import { LogsError } from "../errors.ts";
import {
  encodeMetadata,
  Entry,
  parseNanoseconds,
  positionNow,
  type Run,
} from "../storage/entry.ts";
import type { Store } from "../storage/store.ts";
import type { ReceivedMessage } from "../syslog/listener.ts";
import { syslogFields } from "../syslog/parse.ts";

const RETRY_MS = 250, MAX_TRIES = 20;

/** Syslog has no responses, so a sender that is too fast is made to wait, for some seconds. */
export async function storeSyslog(
  store: Store,
  messages: readonly ReceivedMessage[],
  closing: AbortSignal,
): Promise<void> {
  const { clock } = store.settings,
    now = positionNow(clock),
    runs = new Map<string, Run>();
  for (const message of messages) {
    const labels = toLabelList({
      source: message.hostname ?? message.address,
      app: message.app ?? "",
      input: "syslog",
    });
    const key = labelsKey(labels),
      { timeMs, nanos } = parseNanoseconds(String(message.timeNs)) ?? now;
    const fields = Object.entries({
      ...syslogFields(message),
      ...message.isCut && { incomplete: "cut" },
    });
    if (!runs.has(key)) runs.set(key, { labels, entries: [] });
    runs.get(key)!.entries.push(
      new Entry(timeMs, nanos, message.text, encodeMetadata(fields.flat())),
    );
  }
  for (let tries = 1;; tries++) {
    try {
      await store.append({ runs: [...runs.values()], agent: "", id: "" });
      return;
    } catch (error) {
      if (!(error instanceof LogsError)) throw error;
      if (tries === MAX_TRIES || closing.aborted) {
        return store.countRefused(messages.length, error.message);
      }
      await sleep(RETRY_MS, { signal: closing, clock });
    }
  }
}
