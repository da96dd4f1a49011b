/** A WebSocket as Web Streams. */
import type { WebSocketConnection } from "./websocket_connection.ts";
import { CloseCode, WebSocketError } from "./protocol.ts";
import type { WebSocketMessage } from "./types.ts";

/** Unsent bytes beyond which a writer waits. */
const HIGH_WATER_BYTES = 65_536;

/** Fails, once the socket has closed, with the reason for that. */
export async function throwClosed(socket: WebSocketConnection): Promise<never> {
  const { code, reason } = await socket.closed;
  throw new WebSocketError("closed", `The WebSocket is closed: ${code} ${reason}`.trimEnd());
}

export function readableOf(socket: WebSocketConnection): ReadableStream<WebSocketMessage> {
  return new ReadableStream({
    async pull(controller) {
      const message = await socket.receive();
      if (message !== null) controller.enqueue(message);
      else if ((await socket.closed).wasClean) controller.close();
      else await throwClosed(socket);
    },
    cancel: () => void socket.close(),
  }, { highWaterMark: 0 });
}

export function writableOf(
  socket: WebSocketConnection,
  maxBufferedBytes: number,
): WritableStream<WebSocketMessage> {
  return new WritableStream({
    async write(message) {
      if (!socket.send(message)) await throwClosed(socket);
      if (socket.bufferedAmount > Math.min(HIGH_WATER_BYTES, maxBufferedBytes)) {
        await socket.drain();
      }
    },
    close: async () => void await socket.close(),
    abort: () => void socket.close(CloseCode.InternalError),
  });
}
