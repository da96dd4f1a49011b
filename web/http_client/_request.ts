/** Writes a request in HTTP/1.1. The framing is made here from the body, never copied from a field. */
import type { Output } from "../server/http1_output.ts";
import { batchIo } from "../server/io_batch.ts";
import type { BodySource, Field, OutgoingRequest } from "./message.ts";

/** Fields that the connection writes itself. */
export const CONNECTION_WRITES: ReadonlySet<string> = new Set([
  "host",
  "content-length",
  "transfer-encoding",
  "connection",
  "upgrade",
]);

/** Puts a request out. Returns a promise only where it has to wait, and then sends all of it. */
export function writeRequest(output: Output, request: OutgoingRequest): Promise<void> | undefined {
  const head = headOf(request);
  const { body } = request;
  const isWhole = body === undefined || body instanceof Uint8Array;
  if (!isWhole || head.length + (body?.length ?? 0) > output.room) {
    return writeLong(output, head, request);
  }
  output.putText(head);
  if (body !== undefined) output.putBytes(body);
  batchIo(() => output.send());
  return undefined;
}

function headOf(request: OutgoingRequest): string {
  const { method, target, host, fields, body, upgrade } = request;
  let head = `${method} ${target} HTTP/1.1\r\nhost: ${host}\r\n${linesOf(fields)}`;
  if (upgrade !== undefined) head += `connection: upgrade\r\nupgrade: ${upgrade}\r\n`;
  if (body === undefined) {
    const expectsBody = method === "POST" || method === "PUT" || method === "PATCH";
    return head + (expectsBody ? "content-length: 0\r\n\r\n" : "\r\n");
  }
  const length = body instanceof Uint8Array ? body.length : request.contentLength;
  return `${head}${
    length < 0 ? "transfer-encoding: chunked" : `content-length: ${length}`
  }\r\n\r\n`;
}

function linesOf(fields: readonly Field[]): string {
  let lines = "";
  for (const field of fields) {
    lines += `${field[0]}: ${field[1]}\r\n`;
    // RFC 9110, section 10.1.4.
    if (field[0] === "te") lines += "connection: te\r\n";
  }
  return lines;
}

async function writeLong(output: Output, head: string, request: OutgoingRequest): Promise<void> {
  const { body, contentLength } = request;
  await output.writeText(head);
  if (body instanceof Uint8Array) await output.writeBytes(body);
  else if (body !== undefined) {
    output.send();
    await (contentLength < 0
      ? writeChunks(output, body)
      : writeExactly(output, body, contentLength));
  }
  await output.flush();
}

async function writeChunks(output: Output, body: BodySource): Promise<void> {
  for (let chunk = await body.read(); chunk !== null; chunk = await body.read()) {
    await output.writeText(`${chunk.length.toString(16)}\r\n`);
    await output.writeBytes(chunk);
    await output.writeText("\r\n");
    await output.flush();
  }
  const trailers = body.trailers.filter(([name]) => !CONNECTION_WRITES.has(name));
  await output.writeText(`0\r\n${linesOf(trailers)}\r\n`);
}

/** The last piece waits for the body's end: a body of another length must not look complete. */
async function writeExactly(output: Output, body: BodySource, length: number): Promise<void> {
  let left = length;
  let last: Uint8Array | undefined;
  for (let chunk = await body.read(); chunk !== null; chunk = await body.read()) {
    left -= chunk.length;
    if (left < 0) break;
    if (left === 0) last ??= chunk;
    else await output.writeBytes(chunk).then(() => output.flush());
  }
  if (left !== 0) {
    throw new TypeError(`A request's body does not fit its Content-Length of ${length}`);
  }
  if (last !== undefined) await output.writeBytes(last);
}
