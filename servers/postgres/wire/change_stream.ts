// START_REPLICATION: sends a slot's commits once they are durable, and takes the client's confirmations.
// Its timers are in real time, so that a test that moves the engine's clock neither stalls nor ends a stream.
import { Buffer } from "node:buffer";
import { nowMicros, systemClock, type Timer } from "../../../_internal/time.ts";
import type { MessageWriter } from "../../../orm/internal.ts";
import type { SenderState } from "../replication/context.ts";
import { commitsOf, Decoder, type Output } from "../replication/decoder.ts";
import type { PluginOption } from "../replication/plugin.ts";
import { lostSlot } from "../replication/slots.ts";
import type { Backend } from "../session/backend.ts";
import { SqlError } from "../sql_error.ts";
import type { Slot } from "../state/change_feed.ts";
import { serverSettings } from "../state/server_settings.ts";
import type { Task } from "../state/wait.ts";
import { UNIX_EPOCH } from "../types/calendar.ts";
import { BUFFER_BYTES, type Channel, type Message, protocolViolation } from "./channel.ts";

/** How often it looks at the LSN, which other databases and open transactions advance too. */
const TICK_MS = 500;
const MAX_REPLY_BYTES = 10_000;
/** The size of a status update: its type, three LSNs, a time and a flag. */
const STATUS_BYTES = 34;

export class ChangeStream {
  readonly #decoder: Decoder;
  readonly #sender: SenderState;
  readonly #timeoutMs: number;
  /** The LSN in the last keepalive message. */
  #announcedLsn = 0;
  /** The time of the client's last message, or of the request for one. */
  #silentSinceMs: number;
  #hasAskedForReply = false;
  #isDone = false;
  /** Ends the present wait. */
  #wake: (() => void) | undefined;

  constructor(
    readonly backend: Backend,
    readonly channel: Channel,
    readonly slot: Slot,
    options: PluginOption[],
  ) {
    const timeout = "wal_sender_timeout";
    this.#decoder = new Decoder(backend, slot, options);
    this.#sender = backend.sender!;
    this.#timeoutMs = serverSettings().get(timeout)!.amountOf(backend.setting(timeout)) || Infinity;
    this.#silentSinceMs = systemClock.monotonic();
  }

  /** Streams the commits from an LSN on, until the client ends the copy. None that is yet to come is skipped. */
  *run(requestedLsn: number): Task {
    const { channel, slot, backend: { database: { feed } } } = this;
    const { onChange } = channel;
    const wake = () => this.#wake?.();
    // Some clients add 1 to what they have. A later LSN is from other data, and says nothing of these commits.
    const knownLsn = requestedLsn > feed.currentLsn + 1
      ? 0
      : Math.min(requestedLsn, feed.currentLsn);
    this.#noteSent(Math.max(slot.confirmedLsn!, knownLsn));
    this.#sender.state = "catchup";
    channel.send("W", (out) => {
      out.byte(0);
      out.u16(0);
    });

    feed.listeners.add(wake);
    channel.onChange = wake;
    try {
      while (!this.#isDone) {
        if (this.#sender.sentLsn < feed.currentLsn) yield* this.#sendCommits();
        else yield* this.#idle();
        this.#attend();
      }
      channel.send("c");
    } finally {
      channel.onChange = onChange;
      feed.listeners.delete(wake);
      this.#sender.state = "startup";
    }
  }

  /** Sends all that is committed now. */
  *#sendCommits(): Task {
    const { backend, backend: { scheduler, database: { feed, forest } } } = this;
    const endLsn = feed.currentLsn;
    const durable = feed.durable();
    if (durable) yield* backend.wait(durable);

    for (const commit of commitsOf(forest, this.#sender.sentLsn)) {
      for (const outputs of this.#decoder.decode(forest, commit)) {
        for (const output of outputs) this.#sendData(output);
        if (this.channel.out.length > BUFFER_BYTES || --scheduler.fuel < 0) yield* this.#pause();
        if (this.#isDone) return;
      }
      this.slot.decoded.transactions++;
      this.#noteSent(commit.endLsn);
    }
    this.#noteSent(endLsn);
    this.#sender.state = "streaming";
    this.#announce();
    // Rows that a long statement adds move the LSN all the time.
    if (!commitsOf(backend.database.forest, endLsn).next().value) yield* this.#idle();
  }

  /** Lets others run, and waits until the client has caught up. */
  *#pause(): Task {
    const { channel } = this;
    channel.flush();
    yield* this.backend.scheduler.pause();
    for (this.#attend(); channel.stream.writableNeedDrain && !this.#isDone; this.#attend()) {
      yield* this.#wait();
    }
  }

  *#idle(): Task {
    this.#sender.state = "streaming";
    this.#announce();
    this.#attend();
    if (!this.#isDone) yield* this.#wait();
  }

  /** Waits for a commit, for the client, or for the next tick. */
  *#wait(): Task {
    const { backend } = this;
    let timer: Timer | undefined;
    this.channel.flush();
    try {
      yield* backend.wait(
        new Promise<void>((resolve) => {
          this.#wake = resolve;
          timer = systemClock.after(Math.min(TICK_MS, this.#timeoutMs / 4), resolve);
        }),
      );
    } finally {
      timer?.cancel();
    }
  }

  /** Takes the client's messages, and checks that it and the slot are still there. */
  #attend(): void {
    const { backend, channel, slot } = this;
    backend.deliverNotices();
    backend.memory.endStatement();
    while (!this.#isDone && channel.hasMessage(MAX_REPLY_BYTES)) this.#receive(channel.take());
    if (slot.isLost) throw lostSlot(backend, slot, "stream");

    // The second half counts from the request, since this process may have been stalled itself.
    const nowMs = systemClock.monotonic();
    if (nowMs - this.#silentSinceMs < this.#timeoutMs / 2) return;
    if (this.#hasAskedForReply) {
      this.#end(new SqlError("08006", "terminating walsender process due to replication timeout"));
    }
    this.#silentSinceMs = nowMs;
    this.#sendKeepalive(true);
  }

  #receive(message: Message): void {
    this.#silentSinceMs = systemClock.monotonic();
    this.#hasAskedForReply = false;
    if (message.type === "c") this.#isDone = true;
    else if (message.type === "X") this.#end();
    else if (message.type !== "d") {
      this.#end(protocolViolation(`invalid standby message type "${message.type}"`));
    } else if (message.character() === "r") this.#receiveStatus(message.body);
  }

  #receiveStatus(body: Buffer): void {
    if (body.length < STATUS_BYTES) throw protocolViolation("insufficient data left in message");
    const [writeLsn, flushLsn, replayLsn] = [1, 9, 17].map((at) =>
      Number(body.readBigUInt64BE(at))
    );
    const replyTime = Number(body.readBigInt64BE(25));
    Object.assign(this.#sender, { writeLsn, flushLsn, replayLsn, replyTime });
    this.backend.database.feed.confirm(this.slot, flushLsn!);
    if (body[STATUS_BYTES - 1] !== 0) this.#sendKeepalive(false);
  }

  /** Ends the session. A client that has said goodbye is told nothing. */
  #end(reason?: SqlError): never {
    if (!reason) this.channel.close();
    this.backend.close(reason);
    throw this.backend.scheduler.ended;
  }

  #noteSent(lsn: number): void {
    this.#sender.sentLsn = this.slot.readLsn = lsn;
  }

  /** Tells a client that has confirmed less how far it has everything. */
  #announce(): void {
    const { sentLsn, writeLsn, flushLsn } = this.#sender;
    if (sentLsn > Math.max(this.#announcedLsn, writeLsn, flushLsn)) this.#sendKeepalive(false);
  }

  #sendKeepalive(asksForReply: boolean): void {
    this.#announcedLsn = this.#sender.sentLsn;
    this.#hasAskedForReply ||= asksForReply;
    this.channel.send("d", (out) => {
      out.text("k");
      out.int64(BigInt(this.#announcedLsn));
      this.#writeTime(out);
      out.byte(Number(asksForReply));
    });
  }

  #sendData({ lsn, data, isPreamble }: Output): void {
    const start = BigInt(isPreamble ? 0 : lsn);
    this.slot.decoded.bytes += data.length;
    this.channel.send("d", (out) => {
      out.text("w");
      out.int64(start);
      out.int64(start);
      this.#writeTime(out);
      out.append(typeof data === "string" ? Buffer.from(data) : data);
    });
  }

  #writeTime(out: MessageWriter): void {
    out.int64(BigInt(nowMicros(this.backend.clock) + UNIX_EPOCH));
  }
}
