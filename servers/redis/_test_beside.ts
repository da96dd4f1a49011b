/** The same requests to this server and to the installed Redis. */
import { assertEquals } from "@std/assert";
import { HAS_REDIS, startReal, WITHOUT_REDIS } from "../../cache/redis_client/servers_test.ts";
import { RespErrorReply, type RespValue } from "./resp.ts";
import { RedisServer } from "./server.ts";
import { Wire } from "./_test_wire.ts";

/** Requests, each with what is expected where Redis 7.0 cannot be asked or answers otherwise. */
export type Session = readonly (string[] | { request: string[]; expected: RespValue })[];

/** Errors as text, so that they can be compared. */
function plain(reply: RespValue): unknown {
  if (reply instanceof RespErrorReply) return `-${reply.message}`;
  return Array.isArray(reply) ? reply.map(plain) : reply;
}

async function run(port: number, session: Session): Promise<unknown[]> {
  using wire = await Wire.to({ port });
  const replies: unknown[] = [];
  for (const step of session) {
    replies.push(plain(await wire.call(...(Array.isArray(step) ? step : step.request))));
  }
  return replies;
}

/** A test that every reply is that of Redis. */
export function besideRedis(
  name: string,
  session: Session,
  parameters: Record<string, string> = {},
): void {
  Deno.test({
    name: `${name} (e2e)${WITHOUT_REDIS}`,
    ignore: !HAS_REDIS,
    async fn() {
      await using own = await RedisServer.start({ port: 0, parameters, log: () => {} });
      const args = Object.entries(parameters).flatMap(([key, value]) => [`--${key}`, value]);
      await using real = await startReal({ args });
      const replies = await run(own.port, session);
      const expected = await run(real.port, session);
      session.forEach((step, i) => {
        const request = Array.isArray(step) ? step : step.request;
        const wanted = Array.isArray(step) ? expected[i] : plain(step.expected);
        assertEquals(replies[i], wanted, request.join(" ").slice(0, 200));
      });
    },
  });
}

/** A request as it is typed: words, with quotes where they are needed. */
export function words(line: string): string[] {
  return [...line.matchAll(/"([^"]*)"|(\S+)/g)].map((match) => match[1] ?? match[2]!);
}
