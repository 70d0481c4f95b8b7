/* lincheck_secrets: what the report of lincheck hides of a command line. */

#include "cmd/lincheck/show/mask_secrets.h"

#include "tap.h"

static void
check_mask(const char *line, const char *wanted)
{
	char *masked = secrets_mask(line);

	is_str(masked, wanted, "%s", line);
	free(masked);
}

static void
check_unchanged(const char *line)
{
	check_mask(line, line);
}

static void
test_urls(void)
{
	check_mask("c amqp://ann:pw@n1:5672/v", "c amqp://ann:***@n1:5672/v");
	check_mask("c redis://:p@s/w@n1", "c redis://:***@n1");
	check_mask("c --url=nats://t0k@n1", "c --url=nats://***@n1");
	check_mask("c a://u:1@n1,a://u:2@n2", "c a://u:***@n1,a://u:***@n2");
	check_mask("c a://author:pw@auth:1", "c a://author:***@auth:1");
	check_mask("c 'a://n1/db?x=1&password=pw'",
	    "c 'a://n1/db?x=1&password=***'");
	check_unchanged("etcd n1=http://n1:2380,n2=http://n2:2380 a://n1/x@y");
}

static void
test_names(void)
{
	check_mask("env PGPASSWORD=pw API_KEY=k c",
	    "env PGPASSWORD=*** API_KEY=*** c");
	check_mask("c --requirepass pw --port 1",
	    "c --requirepass *** --port 1");
	check_mask("c --Secret=s -token t", "c --Secret=*** -token ***");
	check_mask("c -Dssl.key=k", "c -Dssl.key=***");
	check_mask("c --masterauth 'a b' 'TOKEN=a b'",
	    "c --masterauth '***' 'TOKEN=***'");
	check_mask("c -H 'Authorization: Bearer t'",
	    "c -H 'Authorization: ***'");
	check_mask("c '{\"token\":\"t\"}'", "c '{\"token\":***'");
	check_mask("c '{\"token\": \"t\", \"a\": 1}'",
	    "c '{\"token\": \"***\"*** \"a\": 1}'");
	check_unchanged("lincheck run set --keys 4 ./auth-client key n1");
	check_unchanged("c --no-auth --port 1 -f50");
}

static void
test_scripts(void)
{
	check_mask("sh -c 'TOKEN=t exec s -f0'",
	    "sh -c 'TOKEN=*** exec s -f0'");
	check_mask("sh -ec 'cd d;s --pass \"a b\" -f0'",
	    "sh -ec 'cd d;s --pass \"***\" -f0'");
	check_mask("sh -c 's --pass '\\''a b'\\'' -f0'",
	    "sh -c 's --pass '\\''***'\\'' -f0'");
	check_mask("psql 'host=n1 password=pw user=ann'",
	    "psql 'host=n1 password=*** user=ann'");
	check_mask("sh -c 'echo \"requirepass pw\" >conf'",
	    "sh -c 'echo \"requirepass ***\" >conf'");
	check_mask("sh -c 'cut short --pass p", "sh -c 'cut short --pass ***");
	check_unchanged("");
}

static void
test_options_in_values(void)
{
	check_mask("env 'REDIS_ARGS=--requirepass pw --port 1' s",
	    "env 'REDIS_ARGS=--requirepass *** --port 1' s");
	check_mask("s '--args=--token t'", "s '--args=--token ***'");
	check_mask("sh -c \"s --args='--token t' -f0\"",
	    "sh -c \"s --args='--token ***' -f0\"");
	check_unchanged("s --mode=auth n1");
}

static void
test_several_lines(void)
{
	check_mask("sh -c '# note\ns --pass \\\n\tpw \\\n -f0'",
	    "sh -c '# note\ns --pass \\\n\t*** \\\n -f0'");
	check_mask("sh -c 's --pass\\\n pw'", "sh -c 's --pass\\\n ***'");
	check_mask("sh -c \"# don't\ns --pass 'a b' -f0\"",
	    "sh -c \"# don't\ns --pass '***' -f0\"");
	check_unchanged("sh -c '# no password\ncd secrets; ./auth-client n1'");
}

static void
test_configurations(void)
{
	check_mask("sh -c 'cat <<E\nrequirepass pw\nport 1\nE'",
	    "sh -c 'cat <<E\nrequirepass ***\nport 1\nE'");
	check_mask("sh -c 'echo requirepass pw >conf'",
	    "sh -c 'echo requirepass *** >conf'");
	check_mask("sh -c 'cat <<E\npassword = \"a b\"\ntoken= t\nn = 1\nE'",
	    "sh -c 'cat <<E\npassword = \"***\"\ntoken= ***\nn = 1\nE'");
	check_mask("sh -c 'printf \"dir /d\\nrequirepass pw\\nport 1\"'",
	    "sh -c 'printf \"dir /d\\nrequirepass ***\\nport 1\"'");
}

static void
test_clients(void)
{
	check_mask("redis-cli -c -a pw get k", "redis-cli -c -a *** get k");
	check_mask("env /bin/redis-cli -h mysql -a 'a b' -p 1",
	    "env /bin/redis-cli -h mysql -a '***' -p 1");
	check_mask("mysql -uann -ppw -P1 db", "mysql -uann -p*** -P1 db");
	check_mask("MYSQL_PWD=pw mariadb -Np'a b'",
	    "MYSQL_PWD=*** mariadb -Np'***'");
	check_mask("curl -u ann:p:w -sSuann:pw --user ann:pw n1:80",
	    "curl -u ann:*** -sSuann:*** --user ann:*** n1:80");
	check_mask("etcdctl --user=ann:pw --user ann:pw get a:b",
	    "etcdctl --user=ann:*** --user ann:*** get a:b");
	check_mask("sh -c 'ETCDCTL_USER=ann:pw c n1'",
	    "sh -c 'ETCDCTL_USER=ann:*** c n1'");
	check_mask("sh -c 'v=$(redis-cli 2>&1 \\\n -a pw); ls -a d'",
	    "sh -c 'v=$(redis-cli 2>&1 \\\n -a ***); ls -a d'");
	check_mask("socat - 'exec:redis-cli -a pw'",
	    "socat - 'exec:redis-cli -a ***'");
	check_unchanged("mysql -p db");
	check_unchanged("curl -u ann --user-agent a:b n1:80");
	check_unchanged("PWD=/d raftnode -a tcp:n1:1 -p1 --user 1:1");
}

int
main(void)
{
	test_urls();
	test_names();
	test_scripts();
	test_options_in_values();
	test_several_lines();
	test_configurations();
	test_clients();
	return tap_end();
}
