/** Pub/Sub on the console's page: the channels, publishing, and the messages of a pattern. */
import { RespErrorReply, type RespValue } from "../../../servers/redis/mod.ts";
import { utf8ByteString } from "../../../servers/redis/internal.ts";
import { textOf } from "../../console/grid.ts";
import { decode } from "./_reply.ts";
import type { RedisSession } from "./_session.ts";

export const PUB_SUB_TEMPLATE =
  `{{with .pubSub}}<section class="panel" aria-labelledby="publish-title">
<div class="panel-head"><h2 id="publish-title">Publish</h2><span class="muted small" id="published" role="status"></span></div>
<noscript><p class="banner">This page needs JavaScript.</p></noscript>
<form class="row" id="publish"><input class="field code" name="channel" placeholder="Channel" aria-label="Channel" required autocomplete="off">
<input class="field code" name="message" placeholder="Message" aria-label="Message" autocomplete="off"><button class="button">Publish</button></form>
<p class="muted small redis-gap redis-cell" id="channels">{{if .channels}}With subscribers: {{.channels}}{{else}}No client has subscribed to a channel by its name.{{end}}</p>
</section>
<section class="panel" aria-labelledby="messages-title">
<div class="panel-head"><h2 id="messages-title">Messages</h2><span class="muted small" id="subscribed" role="status"></span></div>
<form class="row" id="subscribe"><input class="field code" name="pattern" value="*" aria-label="Pattern of channels" required autocomplete="off"><button class="button primary">Subscribe</button></form>
<div class="table-wrap redis-gap"><table><thead><tr><th scope="col" class="wide">Time</th><th scope="col">Channel</th><th scope="col">Message</th></tr></thead><tbody id="messages"></tbody></table></div>
</section>{{end}}`;

const MAX_CHANNELS = 50;
const MAX_SHOWN_CHARACTERS = 2_000;

function requireSuccess(reply: RespValue | undefined): RespValue {
  if (reply instanceof RespErrorReply) throw new Error(decode(reply.message));
  return reply!;
}

/** Returns the `pubSub` of {@linkcode PUB_SUB_TEMPLATE}. */
export async function describePubSub(session: RedisSession): Promise<object> {
  const all = requireSuccess((await session.ask([["PUBSUB", "CHANNELS"]]))[0]) as string[];
  const names = all.sort().slice(0, MAX_CHANNELS);
  const counts = requireSuccess(
    (await session.ask([["PUBSUB", "NUMSUB", ...names]]))[0],
  ) as RespValue[];

  const channels = names.map((name, at) => `${decode(name)} (${counts[2 * at + 1]})`);
  if (all.length > names.length) channels.push(`and ${all.length - names.length} more`);
  return { channels: channels.join(", ") };
}

/** Returns the number of subscribers that have got the message. */
export async function publish(session: RedisSession, form: FormData): Promise<number> {
  const words = ["channel", "message"].map((name) => utf8ByteString(String(form.get(name) ?? "")));
  return Number(requireSuccess(await session.run(["PUBLISH", ...words])));
}

/** Yields an empty object once it has subscribed, and then each message until the session ends. */
export async function* listen(session: RedisSession, pattern: string): AsyncGenerator<object> {
  requireSuccess((await session.ask([["PSUBSCRIBE", pattern]]))[0]);
  yield {};

  const shown = (bytes: string) => textOf(decode(bytes), MAX_SHOWN_CHARACTERS);
  for (;;) {
    const [, , channel, message] = requireSuccess(await session.receive()) as string[];
    yield { channel: shown(channel!), message: shown(message!) };
  }
}
