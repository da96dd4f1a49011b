/** The limits of an {@linkcode EngineServer}. The memory limits are options of its engine. */
export interface EngineServerLimits {
  /** The most clients that are logged in at once. Others are refused with 53300. @default {100} */
  maxConnections: number;
  /**
   * The most clients that have not logged in yet. Beyond it, the oldest is dropped.
   *
   * @default {256}
   */
  maxPendingLogins: number;
  /** The time that a client has to log in, in milliseconds. @default {10000} */
  loginTimeoutMs: number;
  /**
   * The longest message of a client, in bytes. A longer one ends its connection with 08P01.
   *
   * @default {67108864}
   */
  maxMessageBytes: number;
  /**
   * The most unread notifications of a client, in bytes. One that falls further behind is
   * disconnected.
   *
   * @default {16777216}
   */
  maxBacklogBytes: number;
}

/** The limits that an {@linkcode EngineServer} has unless it is given others. */
export const DEFAULT_ENGINE_SERVER_LIMITS: Readonly<EngineServerLimits> = Object.freeze({
  maxConnections: 100,
  maxPendingLogins: 256,
  loginTimeoutMs: 10_000,
  maxMessageBytes: 64 * 1024 * 1024,
  maxBacklogBytes: 16 * 1024 * 1024,
});
