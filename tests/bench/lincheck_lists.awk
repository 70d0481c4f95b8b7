# n transactions of one to four steps by 10 clients, as EDN.  100 lists are in
# use at a time, and each ends after 32 appends.  Each transaction takes effect
# when it begins; with stale=1, a few reads lack the last item.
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
				if (stale && asked == "" && s == 0 && rand() < 0.1)
					sub(/ [0-9]+$/, "", seen)
				asked = asked "[:r " key " nil]"
				answer[p] = answer[p] "[:r " key " [" seen "]]"
				continue
			}
			step = "[:append " key " " ++item "]"
			asked = asked step
			answer[p] = answer[p] step
			list[k] = list[k] " " item
			if (++len[k] % 32 == 0) {
				round[k]++
				list[k] = ""
			}
		}
		form = "{:type :%s, :process %d, :f :txn, :value [%s]}\n"
		printf form, "invoke", p, asked
	}
}
