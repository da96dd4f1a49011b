/** The addresses that a member knows, from its options and its roster. It keeps the transport told of them. */
import { messageOf } from "../../_internal/message_of.ts";
import { isWildcard } from "./address.ts";
import type { Roster } from "../replica/roster.ts";
import { RpcTransport } from "../rpc_transport.ts";
import type { Transport } from "../transport.ts";
import type { MemberId } from "../types.ts";

/** Takes a problem with an address, which would otherwise go unnoticed. */
export type Alert = (level: "warn" | "error", message: string) => void;

export class AddressBook {
  readonly #transport: Transport;
  readonly #alert: Alert;
  readonly #addresses = new Map<MemberId, string>();
  /** The index of the change that gave each member its address. */
  readonly #indexes = new Map<MemberId, number>();
  /** The leader whose missing address was last reported. */
  #unknownLeader: MemberId | undefined;

  constructor(transport: Transport, alert: Alert) {
    this.#transport = transport;
    this.#alert = alert;
  }

  get addresses(): ReadonlyMap<MemberId, string> {
    return this.#addresses;
  }

  set(id: MemberId, address: string | undefined): void {
    this.#transport.setAddress(id, address);
    if (address === undefined) this.#addresses.delete(id);
    else this.#addresses.set(id, address);
  }

  /** Takes the addresses of the options. Those of the next roster replace them. */
  begin(members: ReadonlyMap<MemberId, string>): void {
    for (const [id, address] of members) if (address !== "") this.set(id, address);
    this.#indexes.clear();
  }

  /** Takes the addresses that changes of membership have given since the last call. */
  follow({ seats }: Roster): void {
    for (const [id, { address, addressIndex }] of seats) {
      if (addressIndex <= (this.#indexes.get(id) ?? 0)) continue;
      this.#indexes.set(id, addressIndex);
      if (this.#isUsable(id, address)) this.set(id, address);
    }
  }

  /** The log's format allows any text for an address. */
  #isUsable(id: MemberId, address: string): boolean {
    try {
      RpcTransport.checkAddress(this.#transport, address);
      return true;
    } catch (error) {
      this.#alert("warn", `ignoring the address of member ${id.toString(16)}: ${messageOf(error)}`);
      return false;
    }
  }

  /** Puts the port that the system has chosen in the place of 0. */
  notePort(id: MemberId, port: number): void {
    const address = this.#addresses.get(id);
    if (address !== undefined) this.#addresses.set(id, address.replace(/:0$/, `:${port}`));
  }

  /** Throws for an address that a change must not give. */
  check(address: string): void {
    RpcTransport.checkAddress(this.#transport, address);
    // It is not refused, since it works if all members share a machine.
    if (!isWildcard(address)) return;
    this.#alert("warn", `other machines cannot reach a member at ${address}; give its host's name`);
  }

  /** Reports, once, a leader that this member hears but cannot answer. */
  checkLeader(leader: MemberId): void {
    if (leader === this.#unknownLeader || (this.#transport.hasAddress?.(leader) ?? true)) return;

    this.#unknownLeader = leader;
    const message = `cannot answer the leader, member ${leader.toString(16)}: its address is ` +
      'not known. List all present members in "members"';
    this.#alert("error", message);
  }
}
