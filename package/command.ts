/** The way in which the user invokes this program, for messages that print a command to copy. */
export const COMMAND = commandOfUser();

function commandOfUser(): string {
  const isCheckout = import.meta.url.endsWith('.ts');
  if (isCheckout) return 'npm run -s evenkeel --';
  return process.env.npm_command === 'exec' ? 'npx evenkeel' : 'evenkeel';
}
