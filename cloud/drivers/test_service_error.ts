import { CodedError } from "../../_internal/coded_error.ts";

/**
 * The reason for a {@linkcode TestServiceError}.
 *
 * - `bad_migrations`: the folder is missing, has no migration, or has a file that cannot be used.
 * - `migration_failed`: a migration or an init script has failed.
 * - `not_started`: no global set-up has started the service.
 * - `stopped`: the service has been stopped.
 * - `bad_time`: the server holds data that its clock cannot be set back behind.
 * - `timeout`: no message has come in time.
 * - `not_installed`: `real` has found no program of the declared version.
 * - `unsupported`: an installed program cannot do that, such as moving its clock.
 * - `failed`: anything else.
 */
export type TestServiceErrorCode =
  | "bad_migrations"
  | "migration_failed"
  | "not_started"
  | "stopped"
  | "bad_time"
  | "timeout"
  | "not_installed"
  | "unsupported"
  | "failed";

/** A service for tests cannot start, or cannot do what it was asked to. */
export class TestServiceError extends CodedError {
  /** Always `"TestServiceError"`. */
  override readonly name = "TestServiceError";
  /** The reason. */
  readonly code: TestServiceErrorCode;

  /** Creates an error. */
  constructor(code: TestServiceErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}
