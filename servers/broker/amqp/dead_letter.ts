/** The headers with which RabbitMQ records why a message has left a queue. */
import { type FieldTable, isTable, NO_FIELDS } from "./fields.ts";
import { changeProperties, decodeProperties, type Message } from "./message.ts";

export type DeathReason = "rejected" | "expired" | "maxlen" | "delivery_limit";

/** Returns the entries of `x-death`, the latest first. A client may have sent anything there. */
export function deathsOf(headers: FieldTable): FieldTable[] {
  const deaths = headers["x-death"];
  return Array.isArray(deaths) ? deaths.filter(isTable) : [];
}

/** Returns the routing keys in a `CC` or `BCC` header. */
export function keysIn(header: unknown): string[] {
  return Array.isArray(header) ? header.filter((key) => typeof key === "string") : [];
}

/** Returns a message as it is published again after its death in a queue. */
export function deadLetter(
  message: Message,
  death: { queue: string; reason: DeathReason; now: number },
  exchange: string,
  routingKey: string | undefined,
): Message {
  const { queue, reason, now } = death;
  const { headers = NO_FIELDS, expiration } = decodeProperties(message.properties);
  const deaths = deathsOf(headers);
  const same = deaths.find((one) => one.queue === queue && one.reason === reason);
  const latest = same
    ? { ...same, count: (typeof same.count === "number" ? same.count : 1) + 1 }
    : {
      count: 1,
      reason,
      queue,
      time: new Date(now),
      exchange: message.exchange,
      "routing-keys": [message.routingKey, ...keysIn(headers.CC)],
      "original-expiration": expiration,
    };
  const summary = (which: string) => ({
    [`x-${which}-death-reason`]: reason,
    [`x-${which}-death-queue`]: queue,
    [`x-${which}-death-exchange`]: message.exchange,
  });
  const properties = changeProperties(message.properties, {
    expiration: undefined,
    headers: {
      "x-death": [latest, ...deaths.filter((one) => one !== same)],
      ...deaths.length === 0 && summary("first"),
      ...summary("last"),
      ...routingKey !== undefined && { CC: undefined },
    },
  });
  routingKey ??= message.routingKey;
  return { ...message, exchange, routingKey, properties, time: now, dueAt: 0, ttlMs: Infinity };
}

/** Returns the queues that a dead letter has left since its last rejection. It never goes back there. */
export function cycleOf(headers: FieldTable): string[] {
  const deaths = deathsOf(headers);
  const end = deaths.findIndex(({ reason }) => reason === "rejected");
  return keysIn(deaths.slice(0, end < 0 ? undefined : end).map(({ queue }) => queue));
}
