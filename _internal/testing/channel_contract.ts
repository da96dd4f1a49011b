/** The cases that every backend of channels must pass, and a subscriber that records. */
import { assertEquals, assertThrows } from "@std/assert";
import type { LogChannelBackend } from "../channels/log_backend.ts";
import type { ChannelEntry, ChannelHistory, ChannelSubscriber } from "../channels/types.ts";
import { until } from "./until.ts";

/** Records each payload, and each notice in angle brackets. */
export class Recorder implements ChannelSubscriber {
  readonly seen: string[] = [];
  readonly ids: string[] = [];

  onReady(id: string): void {
    this.onEntry({ id, payload: "<ready>" });
  }

  onGap(id: string): void {
    this.onEntry({ id, payload: "<gap>" });
  }

  onEntry({ id, payload }: ChannelEntry): void {
    this.seen.push(payload);
    this.ids.push(id);
  }

  onClose(): void {
    this.seen.push("<closed>");
  }

  /** Waits for a payload or a notice, and returns all that has come. */
  async upTo(last: string): Promise<string[]> {
    await until(`${last.slice(0, 20)} arrives`, () => this.seen.includes(last));
    return this.seen;
  }
}

/** Returns the limits of a history. */
export function keep(messages: number, bytes = 16_777_216): ChannelHistory {
  return { messages, bytes };
}

/** Subscribes a new recorder, until the backend closes. */
export function record(backend: LogChannelBackend, channel: string, lastId?: string): Recorder {
  const recorder = new Recorder();
  backend.subscribe(channel, recorder, lastId);
  return recorder;
}

/** A store with the backends of two processes. */
export interface ChannelRig {
  readonly backends: readonly [LogChannelBackend, LogChannelBackend];
  /** Counts the entries that the store has for a channel. */
  count?(channel: string): Promise<number>;
  /** Counts the store's connections. */
  connections?(): Promise<number>;
}

const numbers = (count: number, prefix = ""): string[] =>
  Array.from({ length: count }, (_, index) => `${prefix}${index}`);

const CASES: Record<string, (rig: ChannelRig) => Promise<void>> = {
  async "gives all processes one order and the same ids"({ backends }) {
    const recorders = backends.map((backend) => record(backend, "order"));
    for (const recorder of recorders) await recorder.upTo("<ready>");

    const sent = [numbers(250, "a"), numbers(250, "b")];
    await Promise.all(
      backends.flatMap((backend, at) =>
        sent[at]!.map((text) => backend.publish("order", text, keep(600)))
      ),
    );
    await backends[0].publish("order", "end", keep(600));

    const [first, second] = recorders;
    assertEquals(await first!.upTo("end"), await second!.upTo("end"));
    assertEquals(first!.ids.slice(1), second!.ids.slice(1));
    assertEquals(["a", "b"].map((name) => first!.seen.filter((text) => text[0] === name)), sent);
  },

  async "replays exactly its history, and tells of a gap beyond"({ backends: [a, b], count }) {
    const early = record(a, "replay");
    await early.upTo("<ready>");
    for (const text of numbers(5)) {
      await a.publish("replay", text, keep(3));
      await early.upTo(text);
    }

    assertEquals(await record(b, "replay", early.ids[2]).upTo("4"), ["2", "3", "4"]);
    const late = record(b, "replay", early.ids[1]);
    await late.upTo("<gap>");
    await a.publish("replay", "5", keep(3));
    assertEquals(await late.upTo("5"), ["<gap>", "5"]);
    if (count) assertEquals(await count("replay"), 4);
  },

  async "keeps a history within its bytes, and replays it in pages"({ backends: [a, b] }) {
    const early = record(a, "bytes");
    await early.upTo("<ready>");
    const texts = numbers(8).map((text) => text.padEnd(400_000));
    for (const text of texts) await a.publish("bytes", text, keep(100, 2_100_000));
    assertEquals(early.seen.length, 9);

    const returning = early.ids.map((id) => record(b, "bytes", id));
    await a.publish("bytes", "end", keep(100, 2_100_000));
    const seen: string[] = [];
    for (const recorder of returning) {
      await until(() => ["end", "<gap>"].includes(recorder.seen.at(-1)!));
      seen.push(recorder.seen[0] === "<gap>" ? "gap" : recorder.seen.join("").replace(/ /g, ""));
    }
    const replays = ["34567end", "4567end", "567end", "67end", "7end", "end"];
    assertEquals(seen, ["gap", "gap", "gap", ...replays]);
  },

  async "gives a message to those who were subscribed when it was published"({ backends: [a] }) {
    const [staying, leaving] = [record(a, "members"), new Recorder()];
    const subscription = a.subscribe("members", leaving);
    await staying.upTo("<ready>");

    a.publish("members", "before", keep(10));
    const ended = subscription.end();
    const joining = record(a, "members");
    await a.publish("members", "after", keep(10));
    await ended;
    assertEquals([staying.seen, leaving.seen, joining.seen], [
      ["<ready>", "before", "after"],
      ["<ready>", "before"],
      ["<ready>", "after"],
    ]);
  },

  async "gives its own subscribers a burst that is longer than the history"({ backends: [a] }) {
    const recorder = record(a, "burst");
    await Promise.all(numbers(60).map((text) => a.publish("burst", text, keep(5))));
    assertEquals(recorder.seen, ["<ready>", ...numbers(60)]);
  },

  async "takes an id that it never gave for a gap"({ backends: [a, b] }) {
    await a.publish("foreign", "old", keep(10));
    const ids = ["1", "0-0", "1-1", "99-1", "-", "+", "1-1'; --", `${"9".repeat(30)}-1`];
    const recorders = ids.map((id) => record(b, "foreign", id));
    for (const recorder of recorders) await recorder.upTo("<gap>");

    await a.publish("foreign", "new", keep(10));
    for (const recorder of recorders) assertEquals(await recorder.upTo("new"), ["<gap>", "new"]);
  },

  async "carries any text, also to a subscriber that has only just come"({ backends: [a] }) {
    const texts = ["", "g", "s", "\0", 'a "b" \\ {c},\n', "NULL", "żółw 🐢", "x".repeat(100_000)];
    const recorder = record(a, "any 'name' {🐢}");
    for (const text of [...texts, "end"]) a.publish("any 'name' {🐢}", text, keep(100));
    assertEquals(await recorder.upTo("end"), ["<ready>", ...texts, "end"]);

    for (const name of ["\0", "\ud800", "x".repeat(513)]) {
      assertThrows(() => a.publish(name, "", keep(1)), TypeError, "its name must be");
    }
  },

  async "keeps many channels apart on a few connections"({ backends: [a, b], connections }) {
    const names = numbers(100, "tenant ");
    const recorders = names.map((name) => record(b, name));
    for (const recorder of recorders) await recorder.upTo("<ready>");
    await Promise.all(names.map((name) => a.publish(name, name, keep(10))));

    for (const [at, name] of names.entries()) {
      assertEquals(await recorders[at]!.upTo(name), ["<ready>", name]);
    }
    if (connections) assertEquals(await connections() <= 11, true);
  },

  async "stores what is waiting when it closes"({ backends: [a, b] }) {
    const recorder = record(b, "close");
    await recorder.upTo("<ready>");
    for (const text of numbers(150)) a.publish("close", text, keep(200));
    await a.close();

    if (a !== b) assertEquals(await recorder.upTo("149"), ["<ready>", ...numbers(150)]);
    await b.close();
    assertEquals(recorder.seen.at(-1), "<closed>");
    assertThrows(() => a.publish("close", "late", keep(1)), TypeError, "the backend is closed");
  },
};

/** Runs all cases on one rig, whose backends are closed at the end. */
export async function checkChannelContract(rig: ChannelRig): Promise<void> {
  for (const [name, run] of Object.entries(CASES)) {
    await run(rig).catch((cause) => {
      throw new Error(`The backend fails the case "${name}"`, { cause });
    });
  }
}
