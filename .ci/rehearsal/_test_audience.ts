// @ts-nocheck: tests need no type annotations
/** The writers and listeners of the chat in `live/`, and the judge of what the listeners got. */
import { Mutex } from "../../_internal/sync/mutex.ts";
import { until } from "../../_internal/testing/until.ts";
import { sleep } from "../../_internal/time.ts";
import { connectWebSocket } from "../../web/websocket/mod.ts";

const WRITERS = ["ada", "bob"];
const WRITE_PAUSE_MS = 40;
const RECONNECT_MS = 150;
/** On an overloaded machine, hundreds of handshakes at once can outlast their timeouts together. */
const MAX_HANDSHAKES = 16;
const PATIENT = { limits: { heartbeatMs: 120_000 } };

const lanes = Array.from({ length: MAX_HANDSHAKES }, () => new Mutex());
let handshakes = 0;

function inTurn(handshake) {
  return lanes[handshakes++ % MAX_HANDSHAKES].run(handshake);
}

/** Reads an event stream until it ends, as `EventSource` does. */
async function readEvents(port, listener, signal) {
  const headers = listener.lastId === undefined ? {} : { "last-event-id": listener.lastId };
  const response = await inTurn(() =>
    fetch(`http://127.0.0.1:${port}/events`, { headers, signal })
  );
  if (!response.ok) return await response.body.cancel();

  let rest = "";
  // The signal of `fetch()` does not reliably end a body that has been open for long.
  for await (const text of response.body.pipeThrough(new TextDecoderStream(), { signal })) {
    const blocks = (rest + text).split("\n\n");
    rest = blocks.pop();
    for (const block of blocks) {
      const fields = Object.fromEntries(block.split("\n").map((line) => line.split(/: ?/)));
      if ("data" in fields) listener.take({ event: "message", ...fields });
    }
  }
}

/** Runs a function on a WebSocket, which the signal cuts. */
async function withSocket(url, signal, use) {
  // A handshake runs to its end: an aborted dial could open its connection after the test.
  const socket = await inTurn(() => connectWebSocket(url, PATIENT));
  const cut = () => socket.terminate();
  signal.addEventListener("abort", cut);
  try {
    if (!signal.aborted) await use(socket);
  } finally {
    signal.removeEventListener("abort", cut);
    cut();
  }
}

function readRoom(port, listener, signal) {
  const url = `ws://127.0.0.1:${port}/room?lastId=${listener.lastId ?? ""}`;
  return withSocket(url, signal, async (socket) => {
    for await (const frame of socket) listener.take(JSON.parse(frame));
  });
}

class Listener {
  lastId;
  isReady = false;
  texts = [];
  gaps = 0;
  /** How many messages had been sent at the last notice of a gap. A reload would find those. */
  sentAtGap = 0;
  #sent;

  constructor(name, sent) {
    this.name = name;
    this.#sent = sent;
  }

  take({ event, id, data }) {
    this.lastId = id ?? this.lastId;
    if (event === "ready") this.isReady = true;
    else if (event === "message") this.texts.push(data);
    else if (event === "gap") {
      this.gaps++;
      this.sentAtGap = this.#sent.length;
    }
  }
}

export class Audience {
  /** A message's text is its writer and its index here. */
  sent = [];
  acknowledged = [];
  #port;
  #kinds;
  #tasks = [];
  #lastFailure;

  constructor(port, listenersOfKind) {
    this.#port = port;
    this.#kinds = Object.entries({ "event stream": readEvents, "WebSocket": readRoom }).map((
      [kind, read],
    ) =>
      Array.from({ length: listenersOfKind }, (_, index) => {
        const listener = new Listener(`${kind} ${index}`, this.sent);
        this.#repeat((signal) => read(port, listener, signal));
        return listener;
      })
    );
  }

  get gaps() {
    return this.#kinds.flat().reduce((sum, { gaps }) => sum + gaps, 0);
  }

  async startWriting() {
    const unready = () => this.#kinds.flat().filter(({ isReady }) => !isReady);
    await until(() => unready().length === 0).catch(() => {
      const { length, 0: { name } } = unready();
      throw new Error(`${length} never listened, such as ${name}`, { cause: this.#lastFailure });
    });
    for (const writer of WRITERS) this.#repeat((signal) => this.#write(writer, signal));
  }

  /**
   * Waits until every listener has a message that was sent after this call, and acknowledged.
   * Returns what is wrong with all that came before it.
   */
  async settle() {
    const start = this.sent.length;
    const isNew = (text) => text !== undefined && indexOf(text) >= start;
    await until(
      "each writer has a new acknowledgement",
      () =>
        WRITERS.every((name) => isNew(this.acknowledged.findLast((text) => text.startsWith(name)))),
    );
    const acknowledged = new Set(this.acknowledged);
    const end = this.sent.length;
    await until(
      "each listener has a new message",
      () => this.#kinds.flat().every(({ texts }) => texts.length && indexOf(texts.at(-1)) >= end),
    );

    return this.#kinds.flatMap((listeners) => {
      // A message that nobody acknowledged may be lost, but not for only some listeners.
      const received = listeners.flatMap(({ texts }) => texts.filter((text) => !isNew(text)));
      const due = new Set([...acknowledged, ...received]);
      const longest = listeners.reduce((a, b) => a.texts.length >= b.texts.length ? a : b);
      const places = new Map(longest.texts.map((text, place) => [text, place]));
      return listeners.flatMap((listener) => faultsOf(listener, { acknowledged, due, places }));
    });
  }

  async [Symbol.asyncDispose]() {
    for (const { stop } of this.#tasks) stop.abort();
    await Promise.all(this.#tasks.map(({ done }) => done));
  }

  /** Connects again whenever a connection ends or fails. */
  #repeat(connect) {
    const stop = new AbortController();
    const run = async ({ signal }) => {
      while (!signal.aborted) {
        await connect(signal).catch((error) => this.#lastFailure = error);
        await sleep(RECONNECT_MS * (1 + Math.random()), { signal });
      }
    };
    this.#tasks.push({ stop, done: run(stop) });
  }

  #write(writer, signal) {
    return withSocket(`ws://127.0.0.1:${this.#port}/write`, signal, async (socket) => {
      while (socket.isOpen) {
        const text = `${writer} ${this.sent.length}`;
        this.sent.push(text);
        socket.send(text);
        if (await socket.receive() === "acknowledged") this.acknowledged.push(text);
        await sleep(WRITE_PAUSE_MS, { signal });
      }
    });
  }
}

const indexOf = (text) => Number(text.split(" ")[1]);

function faultsOf({ name, texts, sentAtGap }, { acknowledged, due, places }) {
  const faults = [];
  const got = new Set(texts);
  if (got.size < texts.length) faults.push(`${name} got ${texts.length - got.size} twice`);

  const missed = [...due].filter((text) => !got.has(text) && indexOf(text) >= sentAtGap);
  if (missed.length > 0) faults.push(`${name} missed ${missed.length} without a notice`);

  const rises = (numbers) => numbers.every((number, at) => at === 0 || number > numbers[at - 1]);
  if (!rises([...got].filter((text) => places.has(text)).map((text) => places.get(text)))) {
    faults.push(`${name} has another order than its peers`);
  }
  for (const writer of WRITERS) {
    // A message without an acknowledgement may be overtaken by its writer's next connection.
    const own = [...got].filter((text) => text.startsWith(writer) && acknowledged.has(text));
    if (!rises(own.map(indexOf))) faults.push(`${name} has another order than ${writer}`);
  }
  return faults;
}
