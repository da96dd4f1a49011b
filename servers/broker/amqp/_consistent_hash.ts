/**
 * Exchanges of the type `x-consistent-hash`: each message goes to one destination, chosen by a hash, and a binding's
 * key is its weight.
 *
 * This is weighted rendezvous hashing. Unlike RabbitMQ's ring, it does not depend on the order of the bindings, so a
 * key keeps its queue across restarts and on all brokers, and an unbinding moves only the keys of that queue.
 */
import type { BindingDefinition } from "./definitions.ts";
import { type FieldTable, type FieldValue, fingerprint } from "./fields.ts";
import { decodeProperties, type Message } from "./message.ts";
import { AmqpError } from "./errors.ts";

/** The values of `hash-property`, with the names that properties have here. */
const PROPERTIES = {
  correlation_id: "correlationId",
  message_id: "messageId",
  timestamp: "timestamp",
} as const;
const FNV_OFFSET = 0x811c9dc5;
const FNV_PRIME = 0x01000193;

function refuse(reason: string): never {
  throw new AmqpError("precondition_failed", reason);
}

/** Checks the arguments that say what is hashed. */
export function checkHashArguments(table: FieldTable): void {
  const { "hash-header": header, "hash-property": property } = table;
  if (property === undefined) return;
  if (header !== undefined) refuse("hash-header and hash-property are mutually exclusive");
  if (!Object.hasOwn(PROPERTIES, String(property))) refuse(`Unsupported property: ${property}`);
}

/** Checks the key of a binding. */
export function checkWeight(key: string): void {
  if (!/^[+-]?\d+$/.test(key)) {
    refuse(`The binding key must be an integer: <<${key && JSON.stringify(key)}>>`);
  }
  if (Number(key) < 1) refuse("The binding key must be greater than 0");
}

/** Returns the text that an exchange with these arguments hashes. */
export function hashedPartOf(table: FieldTable, message: Message, headers: FieldTable): string {
  const { "hash-header": header, "hash-property": property } = table;
  if (header !== undefined) return fingerprint(headers[String(header)] ?? null);
  if (property === undefined) return message.routingKey;
  const name = PROPERTIES[property as keyof typeof PROPERTIES];
  return fingerprint((decodeProperties(message.properties)[name] ?? null) as FieldValue);
}

/** FNV-1a. */
function hashOf(text: string): number {
  let hash = FNV_OFFSET;
  for (let i = 0; i < text.length; i++) hash = Math.imul(hash ^ text.charCodeAt(i), FNV_PRIME);
  return hash;
}

/** Spreads a hash over the numbers between 0 and 1, with the last step of MurmurHash3. */
function fractionOf(hash: number): number {
  hash = Math.imul(hash ^ hash >>> 16, 0x85ebca6b);
  hash = Math.imul(hash ^ hash >>> 13, 0xc2b2ae35);
  return (((hash ^ hash >>> 16) >>> 0) + 0.5) / 2 ** 32;
}

/** Returns the function that chooses among bindings. Of several to one destination, the first counts. */
export function chooserOf(
  bindings: Iterable<BindingDefinition>,
): (text: string) => BindingDefinition {
  const byDestination = Map.groupBy(bindings, ({ target, destination }) => target + destination);
  const candidates = [...byDestination].map(([name, [binding]]) => (
    {
      binding: binding!,
      seed: fractionOf(hashOf(name)) * 2 ** 32,
      weight: Number(binding!.routingKey),
    }
  ));
  return (text) => {
    const hash = hashOf(text);
    let chosen = candidates[0]!.binding;
    let best = -Infinity;
    for (const { binding, seed, weight } of candidates) {
      const score = Math.log(fractionOf(hash ^ seed)) / weight;
      if (score > best) [best, chosen] = [score, binding];
    }
    return chosen;
  };
}
