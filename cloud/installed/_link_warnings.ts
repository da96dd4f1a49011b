/**
 * In a container, `localhost:5432` is the server itself. Here it is a port of the machine, and nothing short of a
 * network namespace would change where libpq dials. So the run says when a link may go astray, or has failed.
 */
import type { DriverContext } from "../drivers/driver.ts";
import { reportOnce } from "../drivers/server_exits.ts";
import { POSTGRES } from "../services/postgres/definition.ts";
import type { Copy, InstalledSettings } from "./_data_folders.ts";
import { isUsualPortTaken, showsRefusedLink } from "./_link_guard.ts";
import type { Postmaster } from "./_postmaster.ts";

type Context = DriverContext<InstalledSettings, Copy>;

const ADVICE = "A link without a host and a port reaches the server that opens it.";
/** libpq's messages, as they are from version 14 on. */
const REFUSED =
  /server at "(?<host>localhost|127\.0\.0\.1|::1)".*, port (?<port>\d+) failed: Connection refused/;
const NO_SOCKET = /on socket "(?<folder>(?:\/var)?\/run\/postgresql)\/[^"]*" failed: No such file/;
const NO_HOST = /could not translate host name "(?<host>[^"]+)"/;

function nameOf({ settings }: Context): string {
  return settings.installed?.name ?? POSTGRES.name;
}

/** Warns if a server that uses links would find another server at its container's port. */
export async function warnOfTakenPort(postmaster: Postmaster, context: Context): Promise<void> {
  const { usualPort, guardsLinks } = postmaster;
  if (!await isUsualPortTaken(context)) return;

  const effect = guardsLinks
    ? "Its links are kept from that server, except a subscription or a link with `options` " +
      "whose port is computed or sent over TLS."
    : `A link to localhost:${usualPort} can read and change that server's data.`;
  const name = nameOf(context);
  reportOnce(
    `${name} uses links, and port ${usualPort} belongs to another server. ${effect} ${ADVICE}`,
  );
}

function findOwnAddress(line: string, postmaster: Postmaster, name: string): string | undefined {
  const { host, port } = REFUSED.exec(line)?.groups ?? {};
  if (Number(port) === postmaster.usualPort) return `${host}:${port}`;
  if (Number(port) === postmaster.port && host === "::1") return host;
  if (NO_HOST.exec(line)?.groups?.["host"] === name) return name;
  return NO_SOCKET.exec(line)?.groups?.["folder"];
}

/** Takes a line of the server's log, and explains a failure that its container would not have. */
export function explainFailedLink(line: string, postmaster: Postmaster, context: Context): void {
  const name = nameOf(context);
  if (showsRefusedLink(line)) {
    return reportOnce(
      `A link of ${name} was refused: links reach only servers of the test run, ` +
        `unless they have an empty \`options\`. ${ADVICE}`,
    );
  }

  const address = findOwnAddress(line, postmaster, name);
  if (address === undefined) return;
  reportOnce(
    `${name} could not link to ${address}, which is its own address only in a container. ${ADVICE}`,
  );
}
