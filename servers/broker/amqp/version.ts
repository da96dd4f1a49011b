/** The version of RabbitMQ that a broker is. */
import { findVersion, RABBITMQ_VERSIONS, versionNumber } from "../../common/versions.ts";
import type { AmqpLimits } from "./limits.ts";

const DEFAULT_VERSION = "3.13.0";
const MAX_MESSAGE_BYTES_BEFORE_4 = 128 * 2 ** 20;

/** A version of RabbitMQ, which decides the greeting, the limits, and what clients may ask for. */
export class RabbitVersion {
  /** In full, as clients are told: `4.2.5`. */
  readonly text: string;
  /** The defaults that differ from `DEFAULT_AMQP_LIMITS`. */
  readonly limits: Partial<AmqpLimits>;

  /** @param asked One that `versionRule(RABBITMQ_VERSIONS)` allows. */
  constructor(asked?: string | number) {
    this.text = asked === undefined ? DEFAULT_VERSION : findVersion(RABBITMQ_VERSIONS, asked)!;
    this.limits = asked === undefined || this.has("4.0") ? {} : {
      maxMessageBytes: MAX_MESSAGE_BYTES_BEFORE_4,
      maxUncommittedBytes: 2 * MAX_MESSAGE_BYTES_BEFORE_4,
    };
  }

  /** The smallest `frame_max` that a client may choose. */
  get minFrameBytes(): number {
    return this.has("4.1") ? 8_192 : 4_096;
  }

  /** Tells whether it has what came with a version. */
  has(since: string): boolean {
    return versionNumber(this.text) >= versionNumber(since);
  }
}
