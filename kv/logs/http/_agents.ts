/** The senders: their tokens and their state. */
import { Buffer } from "node:buffer";
import { createHash } from "node:crypto";
import { detach } from "../../../_internal/detach.ts";
import { checkValue } from "../../../_internal/options.ts";
import type { Clock } from "../../../_internal/time.ts";
import type { Call } from "../../tsdb/http/_call.ts";
import { SECRET } from "../../tsdb/http/options.ts";
import { LogsError } from "../errors.ts";
import { AGENT_TIMEOUT_MS, type AgentStatus, HEADERS } from "../protocol.ts";
import type { LogApiOptions } from "./options.ts";

const MAX_AGENTS = 4_096;

function digest(secret: string): string {
  return createHash("sha256").update(secret).digest("hex");
}

/** A bearer token, Elasticsearch's API key, or the password of Basic authentication. */
function secretOf(authorization: string): string {
  const [, scheme = "", value = ""] = /^(\w+) +(.*)$/.exec(authorization) ?? [];
  if (/^(?:bearer|apikey)$/i.test(scheme)) return value;
  return /^basic$/i.test(scheme)
    ? Buffer.from(value, "base64").toString().replace(/^[^:]*:/, "")
    : "";
}

export class Tokens {
  /** The agent's name by the digest of its token, so that a look-up's time reveals nothing. */
  readonly #names = new Map<string, string | undefined>();

  constructor(owner: string, { password, token, agentTokens }: LogApiOptions) {
    const refuse = (reason: string) => new TypeError(`Cannot use ${owner}: ${reason}`);
    for (const secret of [password, token]) {
      if (secret !== undefined) this.#names.set(digest(secret), undefined);
    }
    if (agentTokens && this.#names.size === 0) {
      throw refuse('"agentTokens" needs a "token" too, or anyone could read the logs');
    }
    for (const [name, secret] of Object.entries(agentTokens ?? {})) {
      const key = digest(checkValue(owner, `agentTokens.${name}`, secret, SECRET));
      if (name === "" || this.#names.has(key)) {
        throw refuse(`the agent "${name}" needs a name and a token of its own`);
      }
      this.#names.set(key, name);
    }
  }

  /** Returns the agent's name if the token is one that can only send. */
  check(call: Call): string | undefined {
    if (this.#names.size === 0) return undefined;
    const key = digest(secretOf(call.header("authorization")));
    if (this.#names.has(key)) return this.#names.get(key);
    throw new LogsError("unauthorized", "the token is missing or wrong");
  }
}

export class Agents {
  /** In the order of their last requests. */
  readonly #all = new Map<string, { -readonly [Key in keyof AgentStatus]: AgentStatus[Key] }>();

  constructor(readonly clock: Clock) {}

  /** Notes a request, also one that is refused later. Returns the agent's name, or nothing. */
  visit(call: Call, tokenName: string | undefined, address: string): string {
    const claimed = new URLSearchParams(
      `name=${call.header(HEADERS.agent).replace(/[+&]/g, encodeURIComponent)}`,
    ).get("name")!;
    const name = tokenName ?? claimed, lastSeenMs = this.clock.now();
    if (claimed !== "" && claimed !== name) {
      throw new LogsError("forbidden", `the token belongs to the agent "${name}": use that name`);
    }
    if (name.length > 256) {
      throw new LogsError("bad_data", "the agent's name is longer than 256 characters");
    }
    if (name === "") return name;
    const number = (header: string) =>
      /^\d{1,15}(?:\.\d+)?$/.test(call.header(header)) ? Number(call.header(header)) : undefined;
    const lines = this.#all.get(name)?.lines ?? 0, lagBytes = number(HEADERS.lagBytes) ?? 0;
    const clockSkewMs = Math.round((number(HEADERS.clockMs) ?? lastSeenMs) - lastSeenMs),
      key = detach(name);
    this.#all.delete(key);
    this.#all.set(key, {
      name: key,
      address,
      isConnected: true,
      lastSeenMs,
      lines,
      lagBytes,
      clockSkewMs,
    });
    if (this.#all.size > MAX_AGENTS) this.#all.delete(this.#all.keys().next().value!);
    return key;
  }

  count(name: string, lines: number): void {
    const agent = this.#all.get(name);
    if (agent) agent.lines += lines;
  }

  list(): AgentStatus[] {
    const sinceMs = this.clock.now() - AGENT_TIMEOUT_MS;
    return [...this.#all.values()].map((agent) => ({
      ...agent,
      isConnected: agent.lastSeenMs > sinceMs,
    }))
      .sort((a, b) => a.name < b.name ? -1 : 1);
  }
}
