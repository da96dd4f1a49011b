/** Links, addresses and routes by `rtnetlink(7)`, and a network's firewall by nftables' netlink. */
import { socketIn } from "../linux/call_chain.ts";
import { check, cString, E, type Fd, sys } from "../linux/sys.ts";
import { addressBytes, sizeOf, type Subnet } from "./addresses.ts";

type Bytes = readonly number[];

const AF_NETLINK = 16, SOCK_RAW = 3, AF_INET = 2;
const REQUEST = 1, ACK = 4, DUMP = 0x300, CREATE = 0x400, EXCLUSIVE = 0x200, APPEND = 0x800;
const REPLACE = 0x100, ERROR = 2, DONE = 3;
const NEW_LINK = 16,
  DELETE_LINK = 17,
  GET_LINK = 18,
  NEW_ADDRESS = 20,
  NEW_ROUTE = 24,
  GET_ROUTE = 26;
const LINK = { ADDRESS: 1, NAME: 3, MTU: 4, MASTER: 10, INFO: 18, NAMESPACE: 28 } as const;

const bigEndian = addressBytes;
const u32 = (value: number): Bytes => bigEndian(value).reverse();
const u16 = (value: number): Bytes => [value & 255, value >> 8];
const text = (value: string): Bytes => [...cString(value)];

function attribute(type: number, ...parts: Bytes[]): Bytes {
  const body = parts.flat();
  return [
    ...u16(body.length + 4),
    ...u16(type),
    ...body,
    ...Array<number>(-body.length & 3).fill(0),
  ];
}

const nested = (type: number, ...parts: Bytes[]): Bytes => attribute(type | 0x8000, ...parts);

function message(type: number, flags: number, ...parts: Bytes[]): Bytes {
  const body = parts.flat();
  return [
    ...u32(body.length + 16),
    ...u16(type),
    ...u16(flags | REQUEST),
    ...u32(0),
    ...u32(0),
    ...body,
  ];
}

const linkHeader = (isUp: boolean): Bytes => [0, 0, Number(isUp), Number(isUp)].flatMap(u32);
const named = (name: string): Bytes => attribute(LINK.NAME, text(name));
const macBytes = (mac: string): Bytes => mac.split(":").map((part) => Number.parseInt(part, 16));
const buffer = new Uint8Array(65_536);

/** Sends messages, and returns the answers' bodies or a negated `errno`. */
function exchange(socket: Fd, request: Bytes, acknowledgements = 1): DataView[] | number {
  sys("write", socket.fd, Uint8Array.from(request), request.length);
  const answers: DataView[] = [];
  for (let left = acknowledgements; left > 0;) {
    const view = new DataView(
      buffer.slice(0, sys("read", socket.fd, buffer, buffer.length)).buffer,
    );
    for (let at = 0; at < view.byteLength; at += view.getUint32(at, true) + 3 & ~3) {
      const type = view.getUint16(at + 4, true);
      if (type === ERROR && view.getInt32(at + 16, true) < 0) return view.getInt32(at + 16, true);
      if (type === ERROR || type === DONE) left--;
      else answers.push(new DataView(view.buffer, at + 16, view.getUint32(at, true) - 16));
    }
  }
  return answers;
}

/** The interfaces of one network namespace. */
export class Links implements Disposable {
  readonly #socket: Fd;

  constructor(namespace: Fd | undefined) {
    this.#socket = socketIn(namespace, AF_NETLINK, SOCK_RAW, 0);
  }

  #change(action: string, type: number, flags: number, ...parts: Bytes[]): void {
    const result = exchange(this.#socket, message(type, flags | ACK, ...parts));
    if (typeof result === "number") check(action, result);
  }

  indexOf(name: string): number | undefined {
    const result = exchange(this.#socket, message(GET_LINK, ACK, linkHeader(false), named(name)));
    return typeof result === "number" ? undefined : result[0]!.getInt32(4, true);
  }

  /** With an address of its own, since a bridge would otherwise change it as ports come and go. */
  addBridge(name: string, mac: string): void {
    const info = nested(LINK.INFO, attribute(1, text("bridge")));
    this.#change(
      `create the bridge ${name}`,
      NEW_LINK,
      CREATE | EXCLUSIVE,
      linkHeader(true),
      named(name),
      attribute(LINK.ADDRESS, macBytes(mac)),
      info,
    );
  }

  addVeth(
    name: string,
    bridge: number,
    mtu: number,
    peer: { name: string; mac: string; namespace: Fd },
  ): void {
    const size = attribute(LINK.MTU, u32(mtu));
    const other = attribute(
      1,
      linkHeader(false),
      named(peer.name),
      size,
      attribute(LINK.ADDRESS, macBytes(peer.mac)),
      attribute(LINK.NAMESPACE, u32(peer.namespace.fd)),
    );
    const info = nested(LINK.INFO, attribute(1, text("veth")), nested(2, other));
    this.#change(
      `create the interface ${name}`,
      NEW_LINK,
      CREATE | EXCLUSIVE,
      linkHeader(true),
      named(name),
      size,
      attribute(LINK.MASTER, u32(bridge)),
      info,
    );
  }

  raise(name: string): void {
    this.#change(`bring up ${name}`, NEW_LINK, 0, linkHeader(true), named(name));
  }

  remove(name: string): void {
    const NO_DEVICE = 19;
    const result = exchange(
      this.#socket,
      message(DELETE_LINK, ACK, linkHeader(false), named(name)),
    );
    if (typeof result === "number" && result !== -NO_DEVICE) {
      check(`remove the interface ${name}`, result);
    }
  }

  addAddress(name: string, address: number, prefix: number): void {
    const bytes = addressBytes(address), broadcast = addressBytes(address | 2 ** (32 - prefix) - 1);
    this.#change(
      `give ${name} an address`,
      NEW_ADDRESS,
      CREATE | REPLACE,
      [AF_INET, prefix, 0, 0],
      u32(this.indexOf(name)!),
      attribute(1, bytes),
      attribute(2, bytes),
      attribute(4, broadcast),
    );
  }

  /** Of several default routes the one with the lowest metric counts. */
  addDefaultRoute(gateway: number, metric: number): void {
    const MAIN = 254, STATIC = 4, UNICAST = 1;
    this.#change(
      "add the default route",
      NEW_ROUTE,
      CREATE,
      [AF_INET, 0, 0, 0, MAIN, STATIC, 0, UNICAST],
      u32(0),
      attribute(5, addressBytes(gateway)),
      attribute(6, u32(metric)),
    );
  }

  /** The gateways and destinations of all routes, but not the default route's destination or a VPN's halves of it. */
  routes(): Subnet[] {
    const answers = exchange(
      this.#socket,
      message(GET_ROUTE, DUMP, [AF_INET, 0, 0, 0], u32(0), u32(0)),
    );
    if (typeof answers === "number") throw check("list the routes", answers);
    const DESTINATION = 1, GATEWAY = 5, subnets: Subnet[] = [];
    for (const view of answers) {
      for (let at = 12; at < view.byteLength; at += view.getUint16(at, true) + 3 & ~3) {
        const type = view.getUint16(at + 2, true),
          prefix = type === GATEWAY ? 32 : view.getUint8(1);
        if (type === GATEWAY || type === DESTINATION && prefix >= 8) {
          subnets.push({ first: view.getUint32(at + 4), prefix });
        }
      }
    }
    return subnets;
  }

  [Symbol.dispose](): void {
    this.#socket.close();
  }
}

const NFT = { NEW_TABLE: 0, DELETE_TABLE: 2, NEW_CHAIN: 3, NEW_RULE: 6 } as const;

function nft(type: number, flags: number, ...parts: Bytes[]): Bytes {
  return message(0xa00 | type, flags | ACK, [AF_INET, 0, 0, 0], ...parts);
}

function transact(messages: readonly Bytes[]): number {
  using socket = socketIn(undefined, AF_NETLINK, SOCK_RAW, 12);
  const edge = (type: number): Bytes => message(type, 0, [0, 0, 0, 10]);
  const result = exchange(socket, [edge(16), ...messages, edge(17)].flat(), messages.length);
  return typeof result === "number" ? result : 0;
}

const number = (type: number, value: number): Bytes => attribute(type, bigEndian(value));
const expression = (name: string, ...parts: Bytes[]): Bytes =>
  nested(1, attribute(1, text(name)), nested(2, ...parts));
const data = (type: number, bytes: Bytes): Bytes => nested(type, attribute(1, bytes));
const compare = (isEqual: boolean, bytes: Bytes): Bytes =>
  expression("cmp", number(1, 1), number(2, isEqual ? 0 : 1), data(3, bytes));
const mask = (bytes: Bytes): Bytes =>
  expression("bitwise", number(1, 1), number(2, 1), number(3, 4), data(4, bytes), data(5, u32(0)));

/**
 * Gives a bridge a table of its own. Nothing is forwarded into the network but answers, and what
 * leaves it is masqueraded, or dropped if it is internal. Other machines do not reach the host's
 * addresses on the bridge either, which Linux would otherwise allow on any interface.
 */
export function addFirewall(bridge: string, subnet: Subnet, isInternal: boolean): void {
  const table = attribute(1, text(bridge));
  const chain = (name: string, type: string, hook: number, priority: number): Bytes =>
    nft(
      NFT.NEW_CHAIN,
      CREATE,
      table,
      attribute(3, text(name)),
      nested(4, number(1, hook), number(2, priority)),
      attribute(7, text(type)),
    );
  const rule = (name: string, ...parts: Bytes[]): Bytes =>
    nft(NFT.NEW_RULE, CREATE | APPEND, table, attribute(2, text(name)), nested(4, ...parts));
  const IN = 6, OUT = 7, ESTABLISHED_OR_RELATED = 6, INPUT = 1, FORWARD = 2, POSTROUTING = 4;
  const SOURCE = 12, DESTINATION = 16;
  const via = (
    key: number,
    isBridge: boolean,
  ): Bytes => [
    ...expression("meta", number(1, 1), number(2, key)),
    ...compare(isBridge, text(bridge)),
  ];
  const drop = expression("immediate", number(1, 0), nested(2, nested(2, number(1, 0))));
  const isNew = [
    ...expression("ct", number(1, 1), number(2, 0)),
    ...mask(u32(ESTABLISHED_OR_RELATED)),
    ...compare(true, u32(0)),
  ];
  const isFromOutside = [
    ...expression("meta", number(1, 1), number(2, IN)),
    ...compare(false, text("lo")),
    ...compare(false, text("gw-").slice(0, -1)),
  ];
  const inSubnet = (offset: number): Bytes => [
    ...expression("payload", number(1, 1), number(2, 1), number(3, offset), number(4, 4)),
    ...mask(addressBytes(-sizeOf(subnet))),
    ...compare(true, addressBytes(subnet.first)),
  ];
  check(
    `set up the firewall of ${bridge}`,
    transact([
      nft(NFT.NEW_TABLE, CREATE, table),
      nft(NFT.DELETE_TABLE, 0, table),
      nft(NFT.NEW_TABLE, CREATE, table),
      chain("input", "filter", INPUT, 0),
      rule("input", inSubnet(DESTINATION), isFromOutside, isNew, drop),
      chain("forward", "filter", FORWARD, 0),
      rule("forward", via(OUT, true), via(IN, false), isNew, drop),
      ...isInternal ? [rule("forward", via(IN, true), via(OUT, false), drop)] : [
        chain("postrouting", "nat", POSTROUTING, 100),
        rule("postrouting", inSubnet(SOURCE), via(OUT, false), expression("masq")),
      ],
    ]),
  );
}

export function removeFirewall(bridge: string): void {
  const result = transact([nft(NFT.DELETE_TABLE, 0, attribute(1, text(bridge)))]);
  if (result !== -E.NOENT) check(`remove the firewall of ${bridge}`, result);
}
