// @ts-nocheck: tests need no type annotations
/** A server with a client, and a peer that writes frames by hand. */
import { concat } from "@std/bytes";
import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import { makeCertificates } from "../../_internal/testing/certificates.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { TICK_MS } from "../http2/ticker.ts";
import { serve } from "../server/http1.ts";
import { END, FRAME, FrameReader, writeHeaders, writeVarint } from "./_frames.ts";
import { QpackDecoder } from "./_qpack_decoder.ts";
import { QuicInput } from "./_quic.ts";
import { Http3Client } from "./client.ts";
import { http3 } from "./server.ts";

export const { ca, ...tls } = makeCertificates();
export const hasQuic = "QuicEndpoint" in Deno;
export const encode = (text) => new TextEncoder().encode(text);

/** Registers a test that needs QUIC. */
export function quicTest(name, fn) {
  ifAllowed.test({ name: hasQuic ? name : `${name} (needs Deno's QUIC)`, ignore: !hasQuic, fn });
}

export async function start(handler, { limits, ...options } = {}) {
  const errors = [];
  const onError = (error) => (errors.push(error), new Response("failed", { status: 500 }));
  const server = serve({ port: 0, tls, http3: http3({ limits }), onError, ...options }, handler);
  const client = await Http3Client.connect(server.url, { tls: { caCerts: [ca] } });
  return {
    server,
    client,
    errors,
    async [Symbol.asyncDispose]() {
      await client.close();
      await server.close();
    },
  };
}

/** Advances a server's manual clock until the server has closed all connections. */
export function advanceUntilClosed(clock, server) {
  return until("the server closes its connections", async () => {
    await clock.advance(TICK_MS);
    return server.stats().connections === 0;
  });
}

export function frame(type, payload = []) {
  const sink = new ByteWriter();
  writeVarint(sink, type);
  writeVarint(sink, payload.length);
  sink.append(Uint8Array.from(payload));
  return sink.copy();
}

export function headers(fields) {
  const sink = new ByteWriter();
  writeHeaders(sink, [], fields);
  return sink.copy();
}

export function head(method, path, ...fields) {
  const pseudo = {
    ":method": method,
    ":scheme": "https",
    ":authority": "localhost",
    ":path": path,
  };
  return headers([...Object.entries(pseudo), ...fields]);
}

export class RawPeer {
  /** Collected streams would end. */
  #kept = [];

  constructor(quic) {
    this.quic = quic;
  }

  static async connect(port, { settings = true } = {}) {
    const endpoint = new Deno.QuicEndpoint({ hostname: "127.0.0.1", port: 0 });
    const options = { hostname: "127.0.0.1", port, alpnProtocols: ["h3"], caCerts: [ca], endpoint };
    const peer = new RawPeer(await Deno.connectQuic(options));
    if (settings) peer.control = await peer.open([0], frame(FRAME.settings));
    return peer;
  }

  /** Opens a unidirectional stream. */
  async open(...parts) {
    const writer = (await this.quic.createUnidirectionalStream()).getWriter();
    this.#kept.push(writer);
    await writer.write(concat(parts.map((part) => Uint8Array.from(part))));
    return writer;
  }

  /** Opens a request stream, and leaves it open. */
  async send(...parts) {
    const stream = await this.quic.createBidirectionalStream({ waitUntilAvailable: true });
    const writer = stream.writable.getWriter();
    const reader = new FrameReader(new QuicInput(stream.readable));
    this.#kept.push(writer, reader);
    await writer.write(concat(parts.map((part) => Uint8Array.from(part)))).catch(() => {});
    return { writer, reader, frames: () => readFrames(reader) };
  }

  /** Sends a whole request, and lists the response's statuses and texts. */
  async request(...parts) {
    const { writer, frames } = await this.send(...parts);
    await writer.close().catch(() => {});
    return await frames();
  }

  async closeCode() {
    return (await this.quic.closed).closeCode;
  }

  async [Symbol.asyncDispose]() {
    this.quic.close();
    await this.quic.closed.catch(() => {});
  }
}

async function readFrames(reader) {
  const decoder = new QpackDecoder({ tableBytes: 0, blockedStreams: 0, sectionBytes: Infinity });
  const found = [];
  for (let type = await reader.next(); type !== END; type = await reader.next()) {
    const payload = await reader.payload();
    if (type === FRAME.data) found.push(new TextDecoder().decode(payload));
    if (type === FRAME.headers) found.push(Number(decoder.decode(0, payload)[0][1]));
  }
  return found;
}
