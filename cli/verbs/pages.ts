/**
 * Fetches the pages of a list, up to `limit` items. The resource version is the first page's, so a watch can start
 * there.
 */
export async function collect<Page extends { items: unknown[]; next_page_token: string | null }>(
  list: (query: { page_size: number; page_token?: string }) => Promise<Page>,
  limit = Infinity,
): Promise<Page> {
  const all = await list({ page_size: Math.min(limit, 200) })
  while (all.next_page_token !== null && all.items.length < limit) {
    const page = await list({
      page_size: Math.min(limit - all.items.length, 200),
      page_token: all.next_page_token,
    })
    all.items.push(...page.items)
    all.next_page_token = page.next_page_token
  }
  return all
}
