/**
 * The fields of log lines that hold users' names, or our own sentences about them. Any other field, such as `error` or
 * `detail`, may quote another program, and with it a secret.
 */
export const NAME_FIELDS: readonly string[] = [
  "subject",
  "target",
  "token_id",
  "key",
  "version",
  "summary",
  "reason",
  "without",
];
