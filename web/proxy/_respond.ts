/** An upstream's response on its way to the client: a `Response`, or a tunnel. */
import { systemClock, type Timer } from "../../_internal/time.ts";
import { turnIfDue } from "../../_internal/event_loop.ts";
import { type ConnectionInfo, markStreaming, type UpgradedConnection } from "../internal.ts";
import {
  lendingStreamOf,
  responseOwning,
  streamOf,
  withCheckedFields,
} from "../server/internal.ts";
import {
  discard,
  type Field,
  fieldValue,
  headersOf,
  type IncomingResponse,
} from "../http_client/internal.ts";
import { safeTrailers } from "./_fields.ts";

const TUNNEL_BUFFER_BYTES = 16_384;
/** How long one direction of a tunnel may be silent after the other has ended. */
const HALF_CLOSED_MS = 30_000;

/** @param isShared Whether a cache may hold the bytes of the body too. */
export function respond(
  response: IncomingResponse,
  fields: readonly Field[],
  info: ConnectionInfo,
  isShared: boolean,
): Response {
  const { status, statusText, body, upgraded } = response;
  if (upgraded !== undefined || !(body instanceof Uint8Array)) {
    // Middleware may send another response, and never read this one.
    const drop = () => discard(response);
    info.completed?.then(drop, drop);
  }
  if (upgraded !== undefined) {
    return info.upgrade!(headersOf(fields), (near) => tunnel(near, upgraded));
  }
  const init = status === 200 ? undefined : { status, statusText };
  const content = bodyOf(response, info);
  const isOwned = content instanceof Uint8Array && !isShared;
  return withCheckedFields(
    isOwned ? responseOwning(content, init) : new Response(content, init),
    fields,
  );
}

function bodyOf(
  response: IncomingResponse,
  info: ConnectionInfo,
): Uint8Array<ArrayBuffer> | ReadableStream<Uint8Array> | null {
  const { status, fields, body } = response;
  if (status === 204 || status === 205 || status === 304) {
    discard(response);
    return null;
  }
  if (body instanceof Uint8Array) return body.length === 0 ? null : body as Uint8Array<ArrayBuffer>;
  info.sendTrailers?.(() => headersOf(safeTrailers(body.trailers)));
  if (fieldValue(fields, "content-length")) return lendingStreamOf(body);
  return markStreaming(streamOf(body));
}

async function tunnel(near: UpgradedConnection, far: UpgradedConnection): Promise<void> {
  let timer: Timer | undefined;
  let isClosed = false;
  function close(): void {
    isClosed = true;
    timer?.cancel();
    near.close();
    far.close();
  }
  function closeIfSilent(): void {
    timer?.cancel();
    if (!isClosed) timer = systemClock.after(HALF_CLOSED_MS, close);
  }
  async function copy(from: UpgradedConnection, to: UpgradedConnection): Promise<void> {
    const buffer = new Uint8Array(TUNNEL_BUFFER_BYTES);
    for (let count = await from.read(buffer); count !== null; count = await from.read(buffer)) {
      if (timer !== undefined) closeIfSilent();
      await to.write(buffer.subarray(0, count));
      if (count === buffer.length) await turnIfDue();
    }
    closeIfSilent();
    await to.closeWrite();
  }
  await Promise.all([copy(near, far), copy(far, near)]).then(close, close);
}
