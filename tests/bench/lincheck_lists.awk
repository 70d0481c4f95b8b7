# n transactions of one to four steps by 10 clients, as EDN.  100 lists are in
# use at a time, and each ends after 32 appends.  Each transaction takes effect
# when it begins; with stale=1, one read in 100 misses the last writer.
BEGIN {
	srand(seed)
	for (i = 0; i < n + 10; i++) {
		p = i % 10
		if (i >= 10)
			printf form, "ok", p, answer[p]
		if (i >= n)
			continue
		asked = answer[p] = ""
		for (s = int(rand() * 4); s >= 0; s--) {
			k = int(rand() * 100)
			key = k + 100 * round[k]
			if (rand() < 0.5) {
				seen = list[k]
				if (stale && writer[k] != i && rand() < 0.01)
					seen = before[k]
				asked = asked "[:r " key " nil]"
				answer[p] = answer[p] "[:r " key " [" seen "]]"
				continue
			}
			step = "[:append " key " " ++item "]"
			asked = asked step
			answer[p] = answer[p] step
			if (writer[k] != i)
				before[k] = list[k]
			writer[k] = i
			list[k] = list[k] " " item
			if (++len[k] % 32 == 0) {
				round[k]++
				list[k] = before[k] = ""
			}
		}
		form = "{:type :%s, :process %d, :f :txn, :value [%s]}\n"
		printf form, "invoke", p, asked
	}
}
