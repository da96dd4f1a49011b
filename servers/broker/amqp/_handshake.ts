/** The broker's part in opening a connection: its properties, and the check of a login. */
import { decodeUtf8Loosely } from "../../../_internal/bytes/utf8.ts";
import { VERSION } from "../../../_internal/cli/command_line.ts";
import { decodeTable } from "./fields.ts";
import type { Fields } from "./methods.ts";
import type { RabbitVersion } from "./version.ts";
import { AmqpError } from "./errors.ts";

export const FRAME_MAX = 131_072;
export const MAX_HEARTBEAT_SECONDS = 65_535;

/** Clients decide by the product and its version what `basic.qos` means, and which features there are. */
export function greetingOf(version: RabbitVersion): Fields<"connection.start"> {
  return {
    versionMajor: 0,
    versionMinor: 9,
    serverProperties: {
      product: "RabbitMQ",
      version: version.text,
      platform: `groundwork ${VERSION}`,
      capabilities: {
        publisher_confirms: true,
        exchange_exchange_bindings: true,
        "basic.nack": true,
        consumer_cancel_notify: true,
        "connection.blocked": true,
        consumer_priorities: true,
        authentication_failure_close: true,
        per_consumer_qos: true,
        direct_reply_to: true,
      },
    },
    mechanisms: new TextEncoder().encode("PLAIN AMQPLAIN"),
    locales: new TextEncoder().encode("en_US"),
  };
}

function credentialsOf({ mechanism, response }: Fields<"connection.start-ok">): unknown[] {
  if (mechanism === "PLAIN") {
    const parts = decodeUtf8Loosely(response, 0, response.length).split("\0");
    return parts.length === 3 ? parts.slice(1) : [];
  }
  if (mechanism !== "AMQPLAIN") {
    throw new AmqpError("command_invalid", `unknown authentication mechanism '${mechanism}'`);
  }
  const { LOGIN, PASSWORD } = decodeTable(response);
  return [LOGIN, PASSWORD];
}

/** Returns the name of the user who has logged in. */
export function logIn(
  login: Fields<"connection.start-ok">,
  accepts: (user: string, password: string) => boolean,
): string {
  const [user, password] = credentialsOf(login);
  if (typeof user === "string" && typeof password === "string" && accepts(user, password)) {
    return user;
  }
  const message = `Login was refused using authentication mechanism ${login.mechanism}`;
  throw new AmqpError("access_refused", message);
}
