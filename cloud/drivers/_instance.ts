import { type Log, logEntry } from "../../_internal/log.ts";
import type { Settings } from "../stack/definition.ts";
import { HOSTNAME } from "./control.ts";
import { type Claim, Doors, mainDoorOf } from "./doors.ts";
import { type Driver, type Server, warnOnConsole } from "./driver.ts";
import { type ClockSetting, JumpingClock } from "./_jumping_clock.ts";
import { NetworkFaults } from "./_network_faults.ts";
import { reportExit } from "./server_exits.ts";
import { withServerLog } from "./server_log.ts";
import { TestServiceError } from "./test_service_error.ts";

/** A server's data and time at one moment. */
export interface State<Data> {
  readonly data: Data;
  readonly time: ClockSetting;
}

/** How a server begins: as a fork with a state, or as the first, on the ports that were asked for. */
export interface Origin<Data> {
  readonly state?: State<Data>;
  readonly ports?: Readonly<Record<string, number | undefined>>;
}

/** All that another server needs to take the place of this one, as it was at one moment. */
export interface Checkpoint<Data> {
  readonly state: State<Data>;
  readonly baseline: State<Data>;
  readonly latencyMs: number;
  readonly isReadOnly: boolean;
}

/** A server without a folder, with its ports, its clock, its faults, and the state that a reset returns to. */
export class Instance<Data> {
  readonly faults: NetworkFaults = new NetworkFaults();
  readonly doors: Doors;
  readonly #clock = new JumpingClock();
  /** The door that faults concern. Through another one, a test watches the server meanwhile. */
  readonly #mainDoor: string;
  #baseline!: State<Data>;
  #server!: Server<Data>;
  #isReadOnly = false;

  private constructor(mainDoor: string, ports: Origin<Data>["ports"]) {
    this.#mainDoor = mainDoor;
    const claim: Claim = async (name, bind) => {
      const listener = await bind(ports?.[name] ?? 0);
      if (name === mainDoor) this.faults.add(listener.port);
      return listener;
    };
    this.doors = new Doors(HOSTNAME, claim, true);
  }

  static async start<Data>(
    driver: Driver<Settings, Data>,
    settings: Settings,
    { state, ports }: Origin<Data>,
  ): Promise<Instance<Data>> {
    const instance = new Instance<Data>(mainDoorOf(driver.definition), ports);
    const { doors } = instance;
    if (state !== undefined) instance.#clock.setting = state.time;

    // A test sees its failures in the responses, and needs the warnings about its settings only once.
    let shown = state === undefined ? warnOnConsole(driver.definition.name) : undefined;
    const log: Log = (entry) => shown?.(entry);
    instance.#server = await doors.around(() =>
      driver.open(withServerLog(driver.definition, {
        settings,
        folder: undefined,
        data: state?.data,
        clock: instance.#clock,
        doors,
        stack: undefined,
        log,
        warn: (message) => log(logEntry("warn", message, {})),
        ended(reason) {
          // The driver of an installed program knows more, and reports that itself.
          const isOurFailure = reason === "failure" && settings["installed"] === undefined;
          if (isOurFailure) reportExit(`our own ${driver.definition.name} failed`);
        },
      }))
    ).catch((error) => {
      instance.faults[Symbol.dispose]();
      throw error;
    });
    shown = undefined;

    instance.#baseline = state ?? await instance.capture();
    return instance;
  }

  get foundSettings(): Settings | undefined {
    return this.#server.foundSettings;
  }

  async capture(): Promise<State<Data>> {
    return { data: await this.#server.capture(), time: this.#clock.setting };
  }

  async checkpoint(): Promise<Checkpoint<Data>> {
    const reason = this.#server.whyNoCheckpoint;
    if (reason !== undefined) throw new TestServiceError("unsupported", reason);
    return {
      state: await this.capture(),
      baseline: this.#baseline,
      latencyMs: this.faults.latencyMs,
      isReadOnly: this.#isReadOnly,
    };
  }

  /** Takes over the rest of a checkpoint whose state it has started with. */
  async resume({ baseline, latencyMs, isReadOnly }: Checkpoint<Data>): Promise<void> {
    this.#baseline = baseline;
    this.faults.setLatency(latencyMs);
    await this.setReadOnly(isReadOnly);
  }

  expectTransfers(): void {
    this.#server.expectTransfers?.();
  }

  async keepAsBaseline(): Promise<void> {
    this.#server.afterMigrations?.();
    this.#baseline = await this.capture();
  }

  async reset(): Promise<void> {
    this.faults.setLatency(0);
    this.#clock.setting = this.#baseline.time;
    await this.setReadOnly(false);
    await this.#server.restore(this.#baseline.data);
    await this.doors.reopen();
  }

  async advanceTime(durationMs: number): Promise<void> {
    this.#requireClock();
    await this.#clock.advance(durationMs);
    await this.#server.afterJump?.();
  }

  /** Without `timeMs`, the date stays as it is. */
  async setTime(timeMs: number | undefined, isFrozen: boolean): Promise<void> {
    this.#requireClock();
    const clock = this.#clock;
    let jump: Promise<void> | undefined;
    const setClock = (): number => {
      const nowMs = clock.now();
      jump = clock.setTime(timeMs ?? nowMs, isFrozen);
      return nowMs - (timeMs ?? nowMs);
    };

    const isEarlier = timeMs !== undefined && timeMs < clock.now();
    if (isEarlier && this.#server.goBack) await this.#server.goBack(timeMs, setClock);
    else setClock();

    await jump;
    await this.#server.afterJump?.();
  }

  /** Rejects as `setTime()` would, and changes nothing. */
  async checkTime(timeMs: number): Promise<void> {
    this.#requireClock();
    if (timeMs < this.#clock.now()) await this.#server.goBack?.(timeMs, () => 0);
  }

  #requireClock(): void {
    const reason = this.#server.whyNoClock;
    if (reason === undefined) return;
    throw new TestServiceError(
      "unsupported",
      `Cannot use advanceTime(), setTime() or freezeTime(): ${reason}`,
    );
  }

  async setReadOnly(isReadOnly: boolean): Promise<void> {
    if (isReadOnly !== this.#isReadOnly) await this.#server.setReadOnly(isReadOnly);
    this.#isReadOnly = isReadOnly;
  }

  async goDown(): Promise<void> {
    await Promise.all([this.doors.close(this.#mainDoor), this.faults.cutConnections()]);
  }

  async comeUp(): Promise<void> {
    await this.#server.afterRestart?.();
    await this.doors.reopen();
  }

  async close(): Promise<void> {
    await Promise.all([this.doors.close(), this.faults.cutConnections()]);
    await this.#server.close();
    this.faults[Symbol.dispose]();
  }
}
