/** The limits of a cluster. A request past one of them is refused with the code `too_large`. */
export const PLATFORM_LIMITS = {
  /** Machines. */
  nodes: 10,
  /** Machines that run an etcd member. */
  voters: 5,
  /** Applications. */
  applications: 200,
  /** Applications that one request deploys, such as the services of a Compose file. */
  applicationsPerDeploy: 30,
  /** Replicas of all applications together. */
  replicas: 1_000,
  /** The files or the image of one release. */
  releaseBytes: 1_073_741_824,
  /** The settings of one release, with its variables and secrets. */
  settingsBytes: 65_536,
  /** Releases that are kept of each application. */
  releases: 10,
  /** Events that are kept. */
  events: 1_000,
} as const;
