import { CodedError } from "../../_internal/coded_error.ts";

/** The kind of a {@linkcode ContainerError}. */
export type ContainerErrorCode =
  | "invalid"
  | "unsupported"
  | "not_found"
  | "conflict"
  | "in_use"
  | "denied"
  | "no_program"
  | "not_executable"
  | "timeout"
  | "exited"
  | "failed";

/** A container, image, network or volume could not be made or used. */
export class ContainerError extends CodedError {
  /** Always `"ContainerError"`. */
  override readonly name = "ContainerError";
  /** The kind of failure. `no_program` is a shell's exit code 127, `not_executable` its 126. */
  readonly code: ContainerErrorCode;

  /** Makes an error of this kind. */
  constructor(code: ContainerErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

/** Returns the error for a feature that is left out. */
export function unsupported(feature: string): ContainerError {
  return new ContainerError("unsupported", `Not supported: ${feature}`);
}
