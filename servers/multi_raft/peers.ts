import type { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import type { Reader } from "./_reader.ts";
import { asCallError, type Callee, type CallHandler, Link } from "./link.ts";
import { CallError, type Channel, type Greeting, type Network } from "./network.ts";
import type { Runtime } from "./runtime.ts";

const PING_TICKS = 3;
const DOWN_TICKS = 10;
const CLOSE_TICKS = 60;
const REDIAL_TICKS = 3;

/** Options of {@linkcode Peers}. */
export interface PeersOptions {
  /** This store. */
  self: Greeting;
  /** How connections are opened. */
  network: Network;
  /** The source of time. */
  runtime: Runtime;
  /** Returns the `host:port` of a store, if it is known. */
  addressOf(store: number): string | undefined;
  /** Answers the calls of other stores and of clients. */
  call: CallHandler;
}

/** Receives the messages of other stores, and hears of their coming and going. */
export interface PeerListener {
  message(reader: Reader, store: number): void;
  /** A store has come up, or has gone silent or lost its connection. */
  changed(store: number, isUp: boolean): void;
}

interface Peer {
  link: Link | undefined;
  /** Whether `link` is the one that both ends prefer: dialled by the store with the lower id. */
  isPreferred: boolean;
  /** What it said in its last greeting. */
  address: string | undefined;
  isUp: boolean;
  heardTick: number;
  dialTick: number;
  refusal: CallError | undefined;
}

/** A store's connections: one to each other store, whichever of the two dialled, and those of clients. */
export class Peers {
  listener: PeerListener | undefined;
  /** Counts the times that a store has come up or gone down. */
  changes = 0;
  readonly #options: PeersOptions;
  readonly #peers = new Map<number, Peer>();
  /** All links, with the tick at which those of stores were last heard from. */
  readonly #links = new Map<Link, { heardTick: number }>();
  readonly #self: Callee;
  #ticks = 0;
  #isClosed = false;

  constructor(options: PeersOptions) {
    this.#options = options;
    this.#self = {
      isSuspect: false,
      async call(method, request) {
        try {
          return await options.call(method, request, options.self);
        } catch (error) {
          throw asCallError(error);
        }
      },
    };
  }

  get store(): number {
    return this.#options.self.store;
  }

  get connections(): number {
    return this.#links.size;
  }

  isUp(store: number): boolean {
    return store === this.store || this.#peers.get(store)?.isUp === true;
  }

  #peer(store: number): Peer {
    let peer = this.#peers.get(store);
    if (peer !== undefined) return peer;
    peer = {
      link: undefined,
      isPreferred: false,
      address: undefined,
      isUp: false,
      heardTick: 0,
      dialTick: -Infinity,
      refusal: undefined,
    };
    this.#peers.set(store, peer);
    return peer;
  }

  #setUp(store: number, peer: Peer, isUp: boolean): void {
    if (peer.isUp === isUp) return;
    peer.isUp = isUp;
    this.changes++;
    this.listener?.changed(store, isUp);
  }

  #add(store: number, source: ConstructorParameters<typeof Link>[0]): Link {
    const peer = this.#peer(store);
    const state = { heardTick: this.#ticks };
    const link: Link = new Link(source, this.#options.runtime, {
      call: this.#options.call,
      message: (reader) => {
        if (this.listener === undefined) reader.rest();
        else this.listener.message(reader, store);
      },
      heard: () => {
        peer.heardTick = state.heardTick = this.#ticks;
        peer.link ??= link;
        this.#setUp(store, peer, true);
      },
      closed: () => {
        this.#links.delete(link);
        if (peer.link !== link) return;
        peer.link = undefined;
        peer.isPreferred = false;
        this.#setUp(store, peer, false);
      },
    });
    this.#links.set(link, state);
    return link;
  }

  /** Takes a connection that was accepted. */
  adopt(channel: Channel): void {
    const { cluster, store, address } = channel.remote;
    const isForeign = cluster !== "" && cluster !== this.#options.self.cluster;
    if (this.#isClosed || isForeign || store === this.store) return channel.close();
    if (store === 0) {
      const link: Link = new Link(channel, this.#options.runtime, {
        call: this.#options.call,
        closed: () => this.#links.delete(link),
      });
      this.#links.set(link, { heardTick: Infinity });
      return;
    }
    const peer = this.#peer(store);
    const link = this.#add(store, channel);
    peer.address = address;
    // When both dial at once, the link that neither uses falls silent and is closed.
    if (store > this.store && peer.isPreferred && peer.isUp) return;
    // A store that dials again may have restarted, and forgotten that it led.
    if (peer.isPreferred === store < this.store) this.#setUp(store, peer, false);
    peer.link = link;
    peer.isPreferred = store < this.store;
  }

  #linkTo(store: number): Link | undefined {
    const peer = this.#peer(store);
    if (peer.link !== undefined) return peer.link;
    const { self, network, addressOf } = this.#options;
    const address = peer.address ?? addressOf(store);
    if (address === undefined || this.#isClosed) return undefined;
    if (this.#ticks - peer.dialTick < REDIAL_TICKS) return undefined;
    peer.dialTick = this.#ticks;
    peer.isPreferred = this.store < store;
    return peer.link = this.#add(store, async (signal) => {
      try {
        const channel = await network.dial(address, self, signal);
        if (channel.remote.cluster === self.cluster && channel.remote.store === store) {
          return channel;
        }
        channel.close();
        throw new CallError("unsent", `The store at ${address} is not store ${store} any more`);
      } catch (error) {
        peer.address = undefined;
        throw peer.refusal = asCallError(error);
      }
    });
  }

  /** Takes the address at which a store has been found, for the next time that it is dialled. */
  locate({ cluster, store, address }: Greeting): void {
    if (cluster === this.#options.self.cluster && store !== this.store) {
      this.#peer(store).address = address;
    }
  }

  /** Returns what answers calls to a store, which may be this one. */
  callee(store: number): Callee {
    if (store === this.store) return this.#self;
    return this.#linkTo(store) ?? {
      isSuspect: false,
      call: () =>
        Promise.reject(
          this.#peer(store).refusal ?? new CallError("unsent", `Store ${store} cannot be reached`),
        ),
    };
  }

  /** Returns where to write a message; `undefined` if it has to be dropped. */
  message(store: number): ByteWriter | undefined {
    return this.#linkTo(store)?.message();
  }

  flush(): void {
    for (const { link } of this.#peers.values()) link?.flush();
  }

  /** Lets a tick pass. Stores for which `isNeeded` holds are dialled until they answer. */
  tick(isNeeded: (store: number) => boolean): void {
    const ticks = ++this.#ticks;
    for (const [store, peer] of this.#peers) {
      if (peer.isUp && ticks - peer.heardTick > DOWN_TICKS) {
        this.#setUp(store, peer, false);
        peer.link?.suspect();
      }
      if (ticks % PING_TICKS !== 0) continue;
      (peer.link ?? (isNeeded(store) ? this.#linkTo(store) : undefined))?.pong();
    }
    if (ticks % DOWN_TICKS !== 0) return;
    for (const [link, { heardTick }] of this.#links) {
      if (ticks - heardTick > (link.isOpen ? CLOSE_TICKS : 2 * DOWN_TICKS)) link.close();
    }
  }

  close(): void {
    this.#isClosed = true;
    this.listener = undefined;
    for (const link of this.#links.keys()) link.close();
  }
}
