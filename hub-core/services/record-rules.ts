/** The rules that most records of features share. `base/wire/record-kind.ts` explains them. */
export const USUAL_RULES = {
  lifetime: "lasting",
  expiry: "never",
  isCompacted: false,
  storage: "whole",
  quota: "catalog",
  reach: "everywhere",
  recovery: "republish",
} as const;
