/** A connection's unidirectional streams: control, QPACK and unknown ones (RFC 9114, section 6.2). */
import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import { immediate } from "../../_internal/time.ts";
import {
  END,
  FRAME,
  FrameReader,
  isKnownFrame,
  readVarints,
  unexpectedFrame,
  writeFrame,
} from "./_frames.ts";
import { QpackDecoder } from "./_qpack_decoder.ts";
import { QuicInput, QuicOutput } from "./_quic.ts";
import { Http3Error } from "./http3_error.ts";

const STREAM = { control: 0, push: 1, encoder: 2, decoder: 3 } as const;
const SETTING = { tableBytes: 1, sectionBytes: 6, blockedStreams: 7, extendedConnect: 8 } as const;
/** The identifiers of HTTP/2's settings that have no meaning here. */
const FORBIDDEN_SETTINGS = new Set([0, 2, 3, 4, 5]);

const TABLE_BYTES = 4_096;
const BLOCKED_STREAMS = 100;
const MAX_CONTROL_FRAME_BYTES = 16_384;
/** The most acknowledgements that may wait for a peer that does not read them. */
const MAX_INSTRUCTION_BYTES = 65_536;
/** GOAWAY with the largest id, 2^62 - 4: it stops new requests, and refuses none that are on their way. */
const GOAWAY_NOTICE = Uint8Array.of(FRAME.goaway, 8, ...new Array(7).fill(0xff), 0xfc);

/** The connection, as its control streams see it. */
export interface ControlOwner {
  readonly isServer: boolean;
  /** Counts a frame or stream that carries nothing, and throws if there were too many. */
  countIdleFrame(): void;
  /** The server will not process requests from this stream on. */
  receiveGoaway(streamId: number): void;
  close(error: Http3Error): void;
}

export class Control {
  readonly decoder: QpackDecoder;
  /** The peer's limit on a field section, in bytes. */
  peerSectionBytes = Infinity;
  readonly #quic: Deno.QuicConn;
  readonly #owner: ControlOwner;
  readonly #control: Promise<QuicOutput>;
  readonly #decoderStream: Promise<QuicOutput>;
  readonly #seenTypes = new Set<number>();
  #isAcknowledging = false;
  #goawayId = Infinity;
  #maxPushId = -1;

  /** Sends the settings. */
  constructor(quic: Deno.QuicConn, owner: ControlOwner, sectionBytes: number) {
    this.#quic = quic;
    this.#owner = owner;
    this.decoder = new QpackDecoder({
      tableBytes: TABLE_BYTES,
      blockedStreams: BLOCKED_STREAMS,
      sectionBytes,
    });
    const opening = new ByteWriter(64);
    opening.byte(STREAM.control);
    writeFrame(opening, FRAME.settings, [
      ...[SETTING.tableBytes, TABLE_BYTES, SETTING.blockedStreams, BLOCKED_STREAMS],
      ...sectionBytes < Infinity ? [SETTING.sectionBytes, Math.floor(sectionBytes)] : [],
      ...owner.isServer ? [SETTING.extendedConnect, 1] : [],
    ]);
    this.#control = this.#open();
    this.#decoderStream = this.#open();
    void this.#send(this.#control, opening.view());
    void this.#send(this.#decoderStream, Uint8Array.of(STREAM.decoder));
  }

  async #open(): Promise<QuicOutput> {
    const options = { waitUntilAvailable: true, sendOrder: 1 };
    return new QuicOutput(await this.#quic.createUnidirectionalStream(options));
  }

  async #send(output: Promise<QuicOutput>, bytes: Uint8Array): Promise<void> {
    try {
      await (await output).write(bytes);
    } catch (error) {
      this.#lose(error);
    }
  }

  /** Closes the connection, unless it is the connection's own end that broke the stream. */
  #lose(cause: unknown): void {
    if (cause instanceof Http3Error) return this.#owner.close(cause);
    if (/by peer: error/.test(String(cause))) this.#owner.close(criticalStreamClosed());
  }

  /** Sends GOAWAY: with the first stream that will not be processed, or as a notice without one. */
  sendGoaway(streamId?: number): void {
    if (streamId === undefined) return void this.#send(this.#control, GOAWAY_NOTICE);
    const frame = new ByteWriter(16);
    writeFrame(frame, FRAME.goaway, [streamId]);
    void this.#send(this.#control, frame.view());
  }

  /** Sends the decoder's instructions, those of one turn of the event loop together. */
  acknowledge(): void {
    const { instructions } = this.decoder;
    if (instructions.length > MAX_INSTRUCTION_BYTES) {
      return this.#owner.close(new Http3Error("excessive_load", "The decoder stream is not read"));
    }
    if (this.#isAcknowledging || instructions.length === 0) return;
    this.#isAcknowledging = true;
    immediate(async () => {
      const bytes = instructions.copy();
      instructions.clear();
      await this.#send(this.#decoderStream, bytes);
      this.#isAcknowledging = false;
      this.acknowledge();
    });
  }

  /** Reads the peer's streams until the connection ends. */
  async run(): Promise<void> {
    const reading = new Set<Promise<void>>();
    try {
      for await (const stream of this.#quic.incomingUnidirectionalStreams) {
        const read = this.#read(new FrameReader(new QuicInput(stream)))
          .catch((error) => this.#lose(error))
          .finally(() => reading.delete(read));
        reading.add(read);
      }
    } catch {
      // The connection's own `closed` says why.
    }
    await Promise.all(reading);
  }

  async #read(reader: FrameReader): Promise<void> {
    this.#owner.countIdleFrame();
    const type = await reader.streamType().catch(() => END);
    if (type === END || type > STREAM.decoder) return reader.input.stop();
    if (type === STREAM.push) {
      const code = this.#owner.isServer ? "stream_creation_error" : "id_error";
      throw new Http3Error(code, "A push stream is not allowed");
    }
    if (this.#seenTypes.has(type)) {
      throw new Http3Error("stream_creation_error", `There is a second stream of type ${type}`);
    }
    this.#seenTypes.add(type);
    if (type === STREAM.control) await this.#readControl(reader);
    else if (type === STREAM.encoder) await this.#readEncoder(reader);
    else await this.#readDecoder(reader);
    throw criticalStreamClosed();
  }

  async #readEncoder(reader: FrameReader): Promise<void> {
    for (let bytes = await reader.raw(); bytes !== null; bytes = await reader.raw()) {
      this.#owner.countIdleFrame();
      this.decoder.receive(bytes);
      this.acknowledge();
    }
  }

  /** This end's encoder inserts nothing, so only Stream Cancellation is valid: RFC 9204, section 4.4. */
  async #readDecoder(reader: FrameReader): Promise<void> {
    let isInInteger = false;
    for (let bytes = await reader.raw(); bytes !== null; bytes = await reader.raw()) {
      this.#owner.countIdleFrame();
      for (const byte of bytes) {
        if (!isInInteger && byte >> 6 !== 1) {
          throw new Http3Error("qpack_decoder_stream_error", "There is nothing to acknowledge");
        }
        isInInteger = isInInteger ? byte >= 0x80 : byte === 0x7f;
      }
    }
  }

  async #readControl(reader: FrameReader): Promise<void> {
    let isFirst = true;
    for (let type = await reader.next(); type !== END; type = await reader.next()) {
      this.#owner.countIdleFrame();
      if (isFirst && type !== FRAME.settings) {
        throw new Http3Error("missing_settings", "The control stream does not start with SETTINGS");
      }
      if (reader.leftBytes > MAX_CONTROL_FRAME_BYTES) {
        throw new Http3Error("excessive_load", "A frame on the control stream is too large");
      }
      const payload = await reader.payload();
      if (isFirst) this.#receiveSettings(readVarints(payload));
      else if (isKnownFrame(type)) this.#receiveFrame(type, payload);
      isFirst = false;
    }
  }

  #receiveSettings(values: readonly number[]): void {
    if (values.length % 2 !== 0) throw new Http3Error("frame_error", "A setting has no value");
    const seen = new Set<number>();
    for (let index = 0; index < values.length; index += 2) {
      const id = values[index]!;
      if (FORBIDDEN_SETTINGS.has(id) || (seen.has(id) && Number.isSafeInteger(id))) {
        throw new Http3Error("settings_error", `The setting ${id} is reserved or repeated`);
      }
      seen.add(id);
      if (id === SETTING.sectionBytes) this.peerSectionBytes = values[index + 1]!;
    }
  }

  #receiveFrame(type: number, payload: Uint8Array): void {
    const { isServer } = this.#owner;
    const isAllowed = type === FRAME.goaway || type === FRAME.cancelPush ||
      (type === FRAME.maxPushId && isServer);
    if (!isAllowed) throw unexpectedFrame(type, "on the control stream");
    const [id, extra] = readVarints(payload);
    if (id === undefined || extra !== undefined) {
      throw new Http3Error("frame_error", `A frame of type ${type} must hold one id`);
    }
    if (type === FRAME.maxPushId && id >= this.#maxPushId) {
      this.#maxPushId = id;
    } else if (type === FRAME.goaway && id <= this.#goawayId) {
      this.#goawayId = id;
      // A client's GOAWAY is about pushes, and there are none.
      if (isServer) return;
      if ((payload.at(-1)! & 3) !== 0) throw new Http3Error("id_error", "GOAWAY names no request");
      this.#owner.receiveGoaway(id);
    } else {
      throw new Http3Error("id_error", `The id in a frame of type ${type} is invalid`);
    }
  }
}

function criticalStreamClosed(): Http3Error {
  return new Http3Error("closed_critical_stream", "The peer closed a control or QPACK stream");
}
