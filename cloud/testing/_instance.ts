import type { Backend, Driver } from "./backend.ts";
import { type ClockSetting, JumpingClock } from "./_jumping_clock.ts";
import { Relay } from "./_relay.ts";

/** A server's data and time at one moment. */
export interface State<Data> {
  readonly data: Data;
  readonly time: ClockSetting;
}

/** One server with its port, its clock, and the state that a reset returns to. */
export class Instance<Data> {
  readonly relay: Relay;
  readonly #clock = new JumpingClock();
  readonly #driver: Driver<Data>;
  #baseline: State<Data>;
  #backend!: Backend<Data>;
  #isReadOnly = false;

  private constructor(driver: Driver<Data>, state: State<Data>) {
    this.relay = new Relay((client) => this.#backend.connect(client), driver.secure);
    this.#driver = driver;
    this.#baseline = state;
    this.#clock.setting = state.time;
  }

  static async start<Data>(
    driver: Driver<Data>,
    state: State<Data>,
    port = 0,
  ): Promise<Instance<Data>> {
    const instance = new Instance(driver, state);
    instance.relay.port = port;
    await instance.relay.open();
    try {
      instance.#backend = await driver.start(state.data, instance.#clock, instance.relay.port);
    } catch (error) {
      await instance.relay.close();
      throw error;
    }
    return instance;
  }

  get secondPort(): number | undefined {
    return this.#backend.secondPort;
  }

  async capture(): Promise<State<Data>> {
    return { data: await this.#backend.capture(), time: this.#clock.setting };
  }

  async fork(): Promise<Instance<Data>> {
    return await Instance.start(this.#driver, await this.capture());
  }

  expectTransfers(): void {
    this.#backend.expectTransfers?.();
  }

  async keepAsBaseline(): Promise<void> {
    this.#backend.afterMigrations?.();
    this.#baseline = await this.capture();
  }

  async reset(): Promise<void> {
    this.relay.latencyMs = 0;
    this.#clock.setting = this.#baseline.time;
    await this.setReadOnly(false);
    await this.#backend.restore(this.#baseline.data);
    await this.relay.open();
  }

  async advanceTime(durationMs: number): Promise<void> {
    await this.#clock.advance(durationMs);
    await this.#backend.afterJump?.();
  }

  /** Without `timeMs`, the date stays as it is. */
  async setTime(timeMs: number | undefined, isFrozen: boolean): Promise<void> {
    const clock = this.#clock;
    let jump: Promise<void> | undefined;
    const setClock = (): number => {
      const nowMs = clock.now();
      jump = clock.setTime(timeMs ?? nowMs, isFrozen);
      return nowMs - (timeMs ?? nowMs);
    };

    const isEarlier = timeMs !== undefined && timeMs < clock.now();
    if (isEarlier && this.#backend.goBack) await this.#backend.goBack(timeMs, setClock);
    else setClock();

    await jump;
    await this.#backend.afterJump?.();
  }

  /** Rejects as `setTime()` would, and changes nothing. */
  async checkTime(timeMs: number): Promise<void> {
    if (timeMs < this.#clock.now()) await this.#backend.goBack?.(timeMs, () => 0);
  }

  async setReadOnly(isReadOnly: boolean): Promise<void> {
    if (isReadOnly !== this.#isReadOnly) await this.#backend.setReadOnly(isReadOnly);
    this.#isReadOnly = isReadOnly;
  }

  async comeUp(): Promise<void> {
    await this.#backend.afterRestart?.();
    await this.relay.open();
  }

  async close(): Promise<void> {
    await this.relay.close();
    await this.#backend.close();
  }
}
