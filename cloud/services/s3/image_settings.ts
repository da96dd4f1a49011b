/** The facts that the readers of the images share with the server. */

/** The settings that only an image gives. */
export interface ImageSettings {
  /** A folder in which each folder is a bucket. */
  bucketFolder?: string;
  /** The file in which the host keeps the states of LocalStack's init hooks. */
  hookStateFile?: string;
  isRustFs?: boolean;
}

/** The stages of LocalStack's init hooks, in their order. */
export const HOOK_STAGES = ["BOOT", "START", "READY", "SHUTDOWN"] as const;

/** Whether a folder in MinIO's data folder stands for a bucket. Our own data may be there too. */
export function isBucketFolder(name: string): boolean {
  return /^[a-z\d][a-z\d.-]+[a-z\d]$/.test(name) && name !== "groundwork-data";
}
