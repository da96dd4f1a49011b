import { TestServiceError } from "../drivers/test_service_error.ts";

/** The facts that `run` needs to go on in a network of its own. */
export interface Move {
  /** The taken ports that tests could reach. */
  readonly ports: readonly number[];
  /** The first way in which they could. */
  readonly reason: string;
  /** The Unix sockets that the project gives to servers. */
  readonly sockets: readonly string[];
}

/** Tests could reach a program that the run has not started. */
export class PortRiskError extends TestServiceError {
  /** Absent if the tests need something that a network of their own would lack. */
  readonly move: Move | undefined;

  constructor(message: string, move: Move | undefined) {
    super("failed", message);
    this.move = move;
  }
}
