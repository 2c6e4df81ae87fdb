/** Any version: a number, or a name such as `blue` or a commit's hash. */
export const VERSION_NAME = /^[0-9A-Za-z][0-9A-Za-z._+-]*$/;
