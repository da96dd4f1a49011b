/** A client as CLIENT LIST and ACL LOG show it. */
import type { Client } from "./_client.ts";
import { toBytes } from "./data/values.ts";

function flagsOf(client: Client): string {
  let flags = "";
  if (client.monitor) flags += "O";
  if (client.role !== "normal") flags += client.role === "primary" ? "M" : "S";
  if (client.subscribed) flags += "P";
  if (client.queue !== null) flags += "x";
  if (client.blocked !== null) flags += "b";
  if (client.tracking.on) flags += "t";
  if (client.tracking.redirectBroken) flags += "R";
  if (client.tracking.bcast) flags += "B";
  if (client.dirtyWatch) flags += "d";
  if (client.readsReplica) flags += "r";
  if (client.noEvict) flags += "e";
  if (client.noTouch) flags += "T";
  if (client.closing) flags += "c";
  return flags === "" ? "N" : flags;
}

/** The line of a client in CLIENT LIST. */
export function describe(client: Client): string {
  const { engine, transport } = client;
  const seconds = (since: number): number => Math.max(0, Math.floor((engine.now - since) / 1000));
  const redirect = client.tracking.on ? client.tracking.redirect : -1;
  const fields: Record<string, string | number> = {
    id: client.id,
    addr: transport?.peer ?? "",
    laddr: transport?.local ?? "",
    fd: client.id + 7,
    name: client.name,
    age: seconds(client.created),
    idle: seconds(client.lastActive),
    flags: flagsOf(client),
    capa: "",
    db: client.db.index,
    sub: client.channels.size,
    psub: client.patterns.size,
    ssub: client.shardChannels.size,
    multi: client.queue === null ? -1 : client.queue.length,
    watch: client.watching.length,
    "qbuf": client.parser.pendingBytes,
    "qbuf-free": Math.max(0, client.parser.heldBytes - client.parser.pendingBytes),
    "argv-mem": client.parser.pendingArguments,
    "multi-mem": client.queueBytes,
    rbs: 16_384,
    rbp: 0,
    obl: client.out.length,
    oll: transport !== null && transport.pendingBytes() > 0 ? 1 : 0,
    omem: transport?.pendingBytes() ?? 0,
    "tot-mem": 2048 + client.parser.bufferBytes + client.queueBytes +
      (transport?.pendingBytes() ?? 0),
    events: "r",
    cmd: client.lastCommand,
    user: new TextDecoder().decode(toBytes(client.user.name)),
    redir: redirect,
    resp: client.resp,
    "lib-name": client.libName,
    "lib-ver": client.libVersion,
    "tot-net-in": client.bytesIn,
    "tot-net-out": client.bytesOut,
    "tot-cmds": client.commands,
  };
  return Object.entries(fields).map(([name, value]) => `${name}=${value}`).join(" ");
}
